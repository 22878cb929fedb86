package framework

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// wantRemoved checks that a node stops by itself, because it was removed.
func wantRemoved(t *testing.T, n *drystone.Node) {
	t.Helper()
	stopped := make(chan error, 1)
	go func() { stopped <- n.Wait() }()
	poll.Eventually(t, "the removed node stops", func() bool { return len(stopped) > 0 })
	err, health := <-stopped, n.Status().Health
	if !errors.Is(err, drystone.ErrRemoved) || health != "quarantined" ||
		!strings.Contains(fmt.Sprint(err), "node 3 was removed") {
		t.Errorf("Wait returns %v, and the health is %s", err, health)
	}
}

// checkRemoval removes the last node, and restarts it. running counts the workers or loops.
func checkRemoval(t *testing.T, c *cluster, running *atomic.Int32) {
	poll.Eventually(t, "node 3 is removed", func() bool {
		m, err := c.node(0).RemoveMember(t.Context(), 3)
		return err == nil && len(m.Members) == 2
	})
	for restart := range 2 {
		if restart > 0 {
			c.start(2) // without a Close before it
		}
		wantRemoved(t, c.node(2))
		poll.Eventually(t, "its work has ended", func() bool { return running.Load() == 2 })
	}
}

func TestRemovalCancelsWorkers(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		var running atomic.Int32
		s := newJobs()
		s.app.Go(func(ctx context.Context, _ *drystone.Node) error {
			<-ctx.Done()
			running.Add(-1)
			return ctx.Err()
		})
		c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
			running.Add(1)
			return s.app.Start(o)
		})
		checkRemoval(t, c, &running)
	})
}

func TestRemovalEndsTheLoop(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		var running atomic.Int32
		c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
			log, err := drystone.OpenLog(o)
			if err != nil {
				return nil, err
			}
			running.Add(1)
			go func() {
				defer running.Add(-1)
				for range log.Committed() {
				}
			}()
			return log.Node(), nil
		})
		checkRemoval(t, c, &running)
	})
}

func TestReentrantCallFromOperation(t *testing.T) {
	t.Parallel()
	var own, other atomic.Pointer[drystone.Node]
	app := drystone.New[int]("nested")
	get := drystone.Read(app, "get", func(n *int, _ *drystone.Context, _ drystone.None) (int, error) {
		return *n, nil
	})
	add := drystone.Write(app, "add", func(n *int, _ *drystone.Context, by int) (int, error) {
		*n += by
		return *n, nil
	})
	calls := func(*int, *drystone.Context, drystone.None) (int, error) {
		ctx, n := t.Context(), own.Load()
		_, readErr := get.Call(ctx, n, nil)
		_, writeErr := add.Call(ctx, n, 1)
		_, membersErr := n.Members(ctx)
		for _, err := range []error{readErr, writeErr, membersErr, n.Backup(ctx, io.Discard)} {
			wantError(t, err, "reentrant_call", "not_applied", "from inside")
		}
		n.Status()
		return get.Call(ctx, other.Load(), nil)
	}
	read, write := drystone.Read(app, "read", calls), drystone.Write(app, "write", calls)
	for _, p := range []*atomic.Pointer[drystone.Node]{&own, &other} {
		n, err := app.Start(drystone.Options{Dir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		p.Store(n)
	}
	_, readErr := read.Call(t.Context(), own.Load(), nil)
	_, writeErr := write.Call(t.Context(), own.Load(), nil)
	sum, err := get.Call(t.Context(), own.Load(), nil)
	if err := errors.Join(readErr, writeErr, err); err != nil || sum != 0 {
		t.Errorf("the sum is %d: %v", sum, err)
	}
}

func TestReentrantCallFromLoop(t *testing.T) {
	t.Parallel()
	ctx, later := t.Context(), make(chan error, 1)
	other := openAlone(t, func(*drystone.Log, *drystone.Entry) {})
	own := openAlone(t, func(own *drystone.Log, e *drystone.Entry) {
		if string(e.Command) == "refused" {
			t.Error("a refused command was applied")
		}
		if string(e.Command) != "first" {
			return
		}
		go func() {
			_, err := own.Propose(ctx, []byte("from another goroutine"))
			later <- err
		}()
		_, proposeErr := own.Propose(ctx, []byte("refused"))
		_, batchErr := own.ProposeBatch(ctx, "key", [][]byte{[]byte("refused")})
		for _, err := range []error{proposeErr, batchErr, own.Sync(ctx)} {
			wantError(t, err, "reentrant_call", "not_applied", "Log.Committed")
		}
		if _, err := other.Propose(ctx, e.Command); err != nil {
			t.Errorf("a call to another log: %v", err)
		}
	})
	if _, err := own.Propose(ctx, []byte("first")); err != nil {
		t.Fatal(err)
	}
	if err := <-later; err != nil {
		t.Error(err)
	}
}

// fillHeap is a program whose own data fills the heap. It prints its node's health, at first and
// after the node's data has grown beyond a sixteenth of the memory.
func fillHeap() {
	own := make([]byte, 80<<20)
	defer runtime.KeepAlive(own)
	log, err := drystone.OpenLog(drystone.Options{Dir: os.Args[1]})
	if err != nil {
		panic(err)
	}
	defer log.Close()
	go func() {
		var state []byte
		for e := range log.Committed() {
			if e.Save != nil {
				e.Save.Write(state)
			} else if string(e.Command) == "grow" {
				state = own[:9<<20]
			}
		}
	}()
	await := func(warning string) {
		for tick := time.Tick(10 * time.Millisecond); ; <-tick {
			if s := log.Node().Status(); strings.Contains(s.Warning, warning) {
				fmt.Println(s.Health)
				return
			}
		}
	}
	if _, err := log.Propose(context.Background(), []byte("wait for a leader")); err != nil {
		panic(err)
	}
	runtime.GC()
	await("the node's data and log take only")
	if _, err := log.Propose(context.Background(), []byte("grow")); err != nil {
		panic(err)
	}
	await("this node rejects writes")
}

func TestHeapOfSurroundingProgramOnlyWarns(t *testing.T) {
	t.Parallel()
	c := exec.CommandContext(within(t, time.Minute), "fills-heap", t.TempDir())
	c.Env = append(os.Environ(), "GOMEMLIMIT=128MiB")
	c.Stderr = t.Output() // the node logs its warnings there
	if out, err := c.Output(); string(out) != "ok\nmemory_full\n" {
		t.Errorf("the program has printed %q: %v", out, err)
	}
}
