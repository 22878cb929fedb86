package framework

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

type tally struct{ N int }

// Work starts on a leader that has applied all earlier writes. It ends when that is cut off, and
// the next leader's has a higher token.
func TestLead(t *testing.T) { localcluster.InBubble(t, checkLead) }

func checkLead(t *testing.T) {
	type term struct {
		ctx         context.Context
		node, token uint64
		applied     int
	}
	app, terms := drystone.New[tally]("tally"), make(chan term, 100)
	add := drystone.Write(app, "add", func(s *tally, _ *drystone.Context, n int) (int, error) {
		s.N += n
		return s.N, nil
	})
	get := drystone.Read(app, "get", func(s *tally, _ *drystone.Context, _ int) (int, error) {
		return s.N, nil
	})
	app.Go(func(ctx context.Context, n *drystone.Node) error {
		return n.Lead(ctx, func(ctx context.Context, token uint64) error {
			stale := n.With(client.CallOptions{ReadOptions: client.ReadOptions{Stale: true}})
			if applied, _ := get.Call(ctx, stale, 0); ctx.Err() == nil {
				terms <- term{ctx, n.Status().NodeID, token, applied}
			}
			<-ctx.Done()
			return ctx.Err()
		})
	})
	c := throughProxies.newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node,
		error) {
		return app.Start(o)
	})
	current := <-terms
	for range 3 {
		sum, err := add.Call(within(t, time.Minute), c.node(c.leader(c.all()...)), 1)
		if err != nil {
			t.Fatal(err)
		}
		for len(terms) > 0 || current.ctx.Err() != nil { // there may have been more elections
			current = <-terms
		}
		c.cutOff(int(current.node) - 1)
		var next term
		select {
		case next = <-terms:
		case <-time.After(time.Minute):
			t.Fatalf("no other node leads a minute after node %d was cut off", current.node)
		}
		if <-current.ctx.Done(); next.token <= current.token || next.applied < sum {
			t.Fatalf("after the sum %d and the token %d comes %+v", sum, current.token, next)
		}
		current = next
		c.heal()
	}
}

func TestLeadEnds(t *testing.T) {
	t.Parallel()
	n, err := drystone.New[tally]("tally").Start(drystone.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	failure := errors.New("no mail server")
	if err := n.Lead(t.Context(), func(context.Context,
		uint64) error {
		return failure
	}); err != failure {
		t.Errorf("the work has failed, and Lead returns %v", err)
	}
	var calls atomic.Int32
	err = n.Lead(within(t, 300*time.Millisecond), func(context.Context, uint64) error {
		calls.Add(1)
		return nil
	})
	if err != nil || calls.Load() > 1 {
		t.Errorf("%d calls in one term, and then %v", calls.Load(), err)
	}
	err = n.Lead(t.Context(), func(ctx context.Context, _ uint64) error {
		n.Close()
		<-ctx.Done()
		return ctx.Err()
	})
	if err != nil {
		t.Errorf("the node was closed, and Lead returns %v", err)
	}
}

func TestLeadersAndStatus(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		app := drystone.New[tally]("tally")
		c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node,
			error) {
			return app.Start(o)
		})
		old := c.leader(c.all()...)
		watcher, first := c.node(c.others(old)[0]), uint64(0)
		for id, term := range watcher.Leaders(within(t, time.Minute)) {
			switch {
			case id == 0:
			case first == 0:
				first = term
				c.stop(old)
			case term <= first:
				t.Fatalf("after term %d comes node %d in term %d", first, id, term)
			default:
				if s := watcher.Status(); s.Term < term || len(s.Members) != 3 || !s.Members[0].Voter {
					t.Errorf("the status is %+v", s)
				}
				watcher.Close() // ends the loop
				first = 1<<64 - 1
			}
		}
		if first != 1<<64-1 {
			t.Error("no second leader was reported")
		}
	})
}

// A node names a large plain map.
func TestLargePlainMapIsNamed(t *testing.T) {
	t.Parallel()
	type shelf struct{ Stock map[int]int }
	type shop struct {
		Orders drystone.Map[int, int]
		Shelf  *shelf
	}
	app := drystone.New[shop]("shop")
	fill := drystone.Write(app, "fill", func(s *shop, _ *drystone.Context, n int) (int, error) {
		s.Shelf = &shelf{Stock: map[int]int{}}
		for i := range n {
			s.Shelf.Stock[i] = i
			s.Orders.Set(-i, i)
		}
		return n, nil
	})
	log := &warningtest.Log{}
	n, err := app.Start(drystone.Options{
		Dir: t.TempDir(), Flags: []string{"--snapshot-entries=1"}, Log: log.Logger(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	for size, want := range map[int]string{100_000: "shop.Shelf.Stock in the state has", 1: ""} {
		if _, err := fill.Call(within(t, time.Minute), n, size); err != nil {
			t.Fatal(err)
		}
		poll.Eventually(t, "the warning "+want, func() bool {
			s := n.Status()
			return s.Warning == want || want != "" &&
				strings.HasPrefix(s.Warning, want) && strings.Contains(s.Warning, "drystone.Map")
		})
		if want != "" {
			warningtest.Expect(t, warning.LargePlainCollection, warningtest.InProcess(n, "", log))
		}
	}
}
