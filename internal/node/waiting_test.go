package node

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// shelf is a machine of things that are put and taken: "put x", "take".
type shelf struct{ things []string }

func (s *shelf) Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome {
	if thing, put := bytes.CutPrefix(command, []byte("put ")); put {
		s.things = append(s.things, string(thing))
		return statemachine.Outcome{Offers: []statemachine.Offer{{Name: "shelf", Count: 1}}}
	}
	if len(s.things) == 0 {
		return statemachine.Outcome{Reply: []byte("nothing")}
	}
	taken := s.things[0]
	s.things = s.things[1:]
	return statemachine.Outcome{Reply: []byte(taken)}
}

func (s *shelf) MustWait(command []byte) bool {
	return string(command) == "take" && len(s.things) == 0
}

func (s *shelf) Query(
	*statemachine.Context,
	[]byte,
) statemachine.Outcome {
	return statemachine.Outcome{Reply: fmt.Append(nil, len(s.things))}
}

func (s *shelf) Snapshot() io.WriterTo { return bytes.NewReader(nil) }

func (s *shelf) Traits() statemachine.Traits {
	return statemachine.Traits{MustWait: s.MustWait}
}

func (s *shelf) Restore(r io.Reader) error {
	_, err := io.Copy(io.Discard, r)
	return err
}

func onShelf(c *Config) { c.Machine = func() statemachine.Machine { return &shelf{} } }

func take(n *Node, key string, atMost time.Duration) (api.Result, string) {
	return n.doWhenReady(context.Background(),
		api.Request{Identity: api.Identity{Key: key}, Command: []byte("take")},
		api.Wait{Names: []string{"shelf"}, AtMostMs: uint64(atMost.Milliseconds()),
			TimeoutMs: uint64(patience.Milliseconds())})
}

// inLoop runs f where the replica may be touched, unless the loop has ended.
func (c *member) inLoop(f func()) {
	done := make(chan struct{})
	if c.call(func() { f(); close(done) }) {
		<-done
	}
}

// queued counts who waits at a node, and how many of them look or try at this moment.
func queued(n *Node) (waiting, awake int) {
	n.joined().inLoop(func() {
		n.joined().host.Queued(func(_ replica.Ticket, _ api.RequestID, sleeps bool) {
			if waiting++; !sleeps {
				awake++
			}
		})
	})
	return waiting, awake
}

// sleepHere says whether so many wait at a node, and nobody does anything.
func sleepHere(n *Node, want int) bool {
	waiting, awake := queued(n)
	return waiting == want && awake == 0
}

// Requests wait on every node. Each thing goes to one of them, and to no node's log before.
func TestWhoWaitsIsServed(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		for id := range c.configs {
			config := c.configs[id]
			onShelf(&config)
			c.configs[id] = config
		}
		c.Start(1, 2, 3)
		leader := c.Nodes[c.Leader()]
		do(t, leader, "put first")
		if r, id := take(leader, "", patience); string(r.Reply) != "first" || id == "" {
			t.Fatalf("what is there is not taken at once: %+v, %q", r, id)
		}
		const each = 10
		got := make(chan string)
		for _, n := range c.Nodes {
			for range each {
				go func() {
					r, _ := take(n, "", patience)
					got <- string(r.Reply)
				}()
			}
		}
		before := leader.status()
		poll.Eventually(t, "all wait", func() bool {
			calm := true
			for _, n := range c.Nodes {
				calm = calm && sleepHere(n, each)
			}
			return calm
		})
		// A new leader makes an entry of its own.
		if now := leader.status(); now.Applied != before.Applied && now.Term == before.Term {
			t.Errorf("%d entries were made for those who wait", now.Applied-before.Applied)
		}
		var puts sync.WaitGroup
		for i := range 3 * each {
			puts.Go(func() { do(t, c.Nodes[uint64(i%3+1)], fmt.Sprintf("put %d", i)) })
		}
		taken := map[string]bool{}
		for range 3 * each {
			thing := <-got
			if thing == "" || thing == "nothing" || taken[thing] {
				t.Errorf("%q was taken, after %v", thing, taken)
			}
			taken[thing] = true
		}
		puts.Wait()
	})
}

func TestWhoWaitsInVain(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := alone(t, simdisk.NewMem(1), onShelf)
		leads(t, n)
		do(t, n, "put something")
		take(n, "", 0)
		before := n.status().Applied
		if r, id := take(n, "", 5*time.Millisecond); r.Code != api.CodeMustWait || id != "" {
			t.Errorf("without a key: %+v, %q", r, id)
		}
		if now := n.status().Applied; now != before {
			t.Errorf("it made %d entries", now-before)
		}
		for _, replayed := range []bool{false, true} {
			r, _ := take(n, "k", 5*time.Millisecond)
			if r.Outcome != api.Applied || string(r.Reply) != "nothing" || r.Replayed != replayed {
				t.Errorf("with a key: %+v", r)
			}
			do(t, n, "put too late")
		}
	})
}

// A request and its repeat wait together, and get the one thing that comes.
func TestARepeatWaitsWithTheFirst(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := alone(t, simdisk.NewMem(1), onShelf)
		leads(t, n)
		got := make(chan api.Result)
		for range 2 {
			go func() {
				r, _ := take(n, "k", time.Hour)
				got <- r
			}()
		}
		key := api.RequestID{Key: "k"}
		poll.Eventually(t, "both wait", func() bool { return sleepHere(n, 2) })
		if fateOf(t, n, key, api.Linearizable).State != api.FatePending {
			t.Error("it is not pending")
		}
		do(t, n, "put it")
		do(t, n, "put more")
		a, b := <-got, <-got
		if string(a.Reply) != "it" || string(b.Reply) != "it" || a.Replayed == b.Replayed {
			t.Errorf("%+v and %+v", a, b)
		}
	})
}

// Who waits is told at once that its request was settled elsewhere: by a fence, or by a repeat that
// did not wait.
func TestWhoWaitsHearsThatItIsSettled(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := alone(t, simdisk.NewMem(1), onShelf)
		leads(t, n)
		got := make(chan api.Result)
		for name, settle := range map[string]api.Request{
			"fenced":   {Kind: api.FenceRequest},
			"repeated": {Identity: api.Identity{Key: "repeated"}, Command: []byte("take")},
		} {
			id := api.RequestID{Key: name}
			if settle.Kind == api.FenceRequest {
				settle.Command = api.EncodeRequestID(nil, id)
			}
			go func() {
				r, _ := take(n, name, time.Hour)
				got <- r
			}()
			poll.Eventually(t, name+" waits", func() bool { return sleepHere(n, 1) })
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			first, _ := n.Do(ctx, settle)
			cancel()
			r := <-got
			if name == "fenced" && r.Code != api.CodeFenced || name == "repeated" && r.Op != first.Op {
				t.Errorf("%s: %+v", name, r)
			}
		}
	})
}

// Who has said all it had to say, and may still listen, gets what is there as from Do; it does not
// wait for more.
func TestWhoSeemsToHaveLeftDoesNotWait(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := alone(t, simdisk.NewMem(1), onShelf)
		leads(t, n)
		do(t, n, "put it")
		ctx, leave := context.WithCancel(context.Background())
		leave()
		for _, want := range []string{"it", ""} {
			r, _ := n.doWhenReady(ctx, request("take"), api.Wait{
				Names: []string{"shelf"}, AtMostMs: 1 << 20, TimeoutMs: uint64(patience.Milliseconds()),
			})
			if string(r.Reply) != want || want == "" && r.Code != api.CodeExpired {
				t.Errorf("%+v, want %q", r, want)
			}
		}
	})
}

func TestWhoWaitsIsNotForgotten(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := alone(t, simdisk.NewMem(1), onShelf, func(c *Config) { c.MaxInflight = 3 * 4096 })
		leads(t, n)
		got := make(chan api.Result)
		wait := func(ctx context.Context) {
			r, _ := n.doWhenReady(ctx, request("take"), api.Wait{
				Names: []string{"shelf"}, AtMostMs: uint64(time.Hour.Milliseconds()), TimeoutMs: 1000,
			})
			got <- r
		}
		ctx, leave := context.WithCancel(context.Background())
		go wait(ctx)
		for range 2 {
			go wait(context.Background())
		}
		poll.Eventually(t, "all wait", func() bool { return sleepHere(n, 3) })
		if r, _ := take(n, "", time.Hour); r.Code != api.CodeOverload {
			t.Errorf("one too many: %+v", r)
		}
		leave()
		if r := <-got; r.Outcome != api.NotApplied {
			t.Errorf("who left: %+v", r)
		}
		n.Close(context.Background())
		for range 2 {
			if r := <-got; r.Outcome != api.NotApplied || r.Code != api.CodeDraining {
				t.Errorf("at the end: %+v", r)
			}
		}
	})
}

// What is put behind a try in its own entry is offered while that is being made: it may have found
// nobody else to call.
func TestWhatStandsBehindATryIsNotMissed(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		mem, g := simdisk.NewMem(1), &gate{}
		mem.SetHook(g.hook)
		n := alone(t, mem, onShelf)
		leads(t, n)
		do(t, n, "put first")
		g.hold()
		done := make(chan api.Result, 2)
		ask := func(command string) {
			r, _ := n.Do(context.Background(), request(command))
			done <- r
		}
		go ask("take")                             // takes the first, once the disk answers
		under := func(serial uint64) func() bool { // a request of this number is on its way
			id := api.RequestID{Node: 1, Boot: n.joined().boot, Serial: serial}
			return func() (waits bool) {
				c := n.joined()
				c.inLoop(func() { waits = c.replica.Waits(id) })
				return waits
			}
		}
		poll.Eventually(t, "it is on its way", under(2))
		got := make(chan api.Result)
		go func() {
			r, _ := take(n, "", patience/2)
			got <- r
		}()
		poll.Eventually(t, "the try is behind it", under(3))
		go ask("put second")
		poll.Eventually(t, "all are on their way", under(4))
		g.release()
		if r := <-got; string(r.Reply) != "second" {
			t.Errorf("who waited has %+v", r)
		}
		<-done
		<-done
	})
}

// doWhenReady submits one write that may block.
func (n *Node) doWhenReady(ctx context.Context, r api.Request, w api.Wait) (api.Result, string) {
	a := Attempt{Request: r, Wait: &w}
	w.TimeoutMs = max(1, w.TimeoutMs)
	n.Submit(ctx, &a)
	return a.Result, a.ID.String()
}
