package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/raft"
)

// What never left the node is answered, when it closes, as what it is: not applied.
func TestCloseWithRequestsThatWait(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.Start(1, 2)
		c.Leader()
		c.Stop(2)
		n := c.Nodes[1]
		poll.Eventually(t, "no leader is left", func() bool { return n.status().Role == "pre_candidate" })
		const callers = 20
		wrote, read := make(chan api.Result, callers), make(chan api.ReadResult, callers)
		var named atomic.Int32
		for range callers {
			go func() {
				r, id := n.Do(context.Background(), request("a"))
				if id != "" {
					named.Add(1)
				}
				wrote <- r
			}()
			go func() { read <- n.Query(context.Background(), nil, api.ReadOptions{}) }()
		}
		poll.Eventually(t, "all of them wait", func() bool { return waiting(n) == 2*callers })
		n.Close(ended())
		for range callers {
			if r := <-wrote; r.Outcome != api.NotApplied || r.Code != api.CodeDraining {
				t.Errorf("request: %+v", r)
			}
			if r := <-read; r.Code != api.CodeDraining {
				t.Errorf("read: %+v", r)
			}
		}
		// A caller counts as waiting just before its request is handed over, which the close may
		// forestall for the last few. All others were numbered.
		if named.Load() == 0 {
			t.Error("no request had a name")
		}
	})
}

// gate holds up a disk's fdatasyncs while it is shut.
type gate struct {
	opened atomic.Pointer[chan struct{}] // nil while the gate is open
}

func (g *gate) hook(op simdisk.Op) error {
	if opened := g.opened.Load(); opened != nil && op.Kind == simdisk.OpDatasync {
		<-*opened
	}
	return nil
}

// hold shuts the gate; release lets go what came to it.
func (g *gate) hold() { g.opened.Store(new(make(chan struct{}))) }

func (g *gate) release() {
	if opened := g.opened.Swap(nil); opened != nil {
		close(*opened)
	}
}

// idle writes "first", and returns its index once that is the last one. A new leader has entries of
// its own, which a test must not take for those of its requests.
func idle(t *testing.T, n *Node) uint64 {
	t.Helper()
	leads(t, n)
	last := do(t, n, "first").Index
	poll.Eventually(t, "the status shows it", func() bool { return n.status().LastIndex == last })
	return last
}

// What is in the log and not committed is unknown, and has the name that will settle it.
func TestCloseWithRequestsInTheLog(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		mem, g := simdisk.NewMem(1), new(gate)
		mem.SetHook(g.hook)
		n := alone(t, mem)
		before := idle(t, n)
		g.hold()
		type answer struct {
			result api.Result
			id     string
		}
		answered := make(chan answer, 1)
		go func() {
			r, id := n.Do(context.Background(), request("a"))
			answered <- answer{r, id}
		}()
		poll.Eventually(t, "it is in the log", func() bool { return n.status().LastIndex > before })
		closed := make(chan struct{})
		go func() {
			n.Close(ended())
			close(closed)
		}()
		if a := <-answered; a.result.Outcome != api.Unknown || a.id == "" {
			t.Errorf("got %+v for request %q", a.result, a.id)
		}
		g.release()
		<-closed
		// And indeed: it became durable after all.
		n = alone(t, mem)
		leads(t, n)
		if got := tapeOf(t, n); got != "first a" {
			t.Errorf("read %q", got)
		}
	})
}

// A close without hurry lets everything under way be applied.
func TestCloseWaits(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		mem := simdisk.NewMem(1)
		n := alone(t, mem)
		leads(t, n)
		mem.SetHook(slowSync(10 * time.Millisecond)) // or else all writes end before the close begins
		const callers = 50
		wrote := make(chan api.Result, callers)
		for i := range callers {
			go func() {
				r, _ := n.Do(context.Background(), request(fmt.Sprint(i)))
				wrote <- r
			}()
		}
		poll.Eventually(t, "some are under way", func() bool { return waiting(n) > 0 || len(wrote) > 0 })
		if err := n.Close(context.Background()); err != nil {
			t.Error(err)
		}
		for range callers {
			r := <-wrote
			if r.Outcome != api.Applied && (r.Outcome != api.NotApplied || r.Code != api.CodeDraining) {
				t.Errorf("got %+v", r)
			}
		}
		if r, _ := n.Do(context.Background(), request("a")); r.Outcome != api.NotApplied {
			t.Errorf("after the close: %+v", r)
		}
		if r := n.Query(context.Background(), nil, api.ReadOptions{}); r.Code != api.CodeDraining {
			t.Errorf("after the close: %+v", r)
		}
		if err := n.Close(context.Background()); err == nil {
			t.Error("a second close found nothing to say")
		}
	})
}

// A close waits for callers, not for what nobody waits for: without a majority that may never be
// settled.
func TestCloseWaitsForCallersOnly(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		mem, g := simdisk.NewMem(1), new(gate)
		mem.SetHook(g.hook)
		n := alone(t, mem)
		idle(t, n)
		g.hold()
		if r, _ := sentInTime(t, n, "a"); r.Outcome != api.Unknown {
			t.Errorf("got %+v", r)
		}
		closed := make(chan error)
		go func() { closed <- n.Close(context.Background()) }()
		select {
		case <-n.joined().drained:
		case <-time.After(patience):
			t.Error("the close waits for a request without a caller")
		}
		g.release()
		if err := <-closed; err != nil {
			t.Error(err)
		}
	})
}

// However many closes there are at once, one of them is the one.
func TestCloseAtOnce(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := alone(t, simdisk.NewMem(1))
		leads(t, n)
		// As by a Close that is at this point.
		n.inbox.put(func(p *host.Events) { p.Drain = true })
		<-n.joined().drained
		failures := make(chan error, 4)
		for range cap(failures) {
			go func() { failures <- n.Close(context.Background()) }()
		}
		good := 0
		for range cap(failures) {
			if <-failures == nil {
				good++
			}
		}
		if good != 1 {
			t.Errorf("%d closes succeeded", good)
		}
	})
}

// A node whose first start is under way closes, too, and says why it takes nothing.
func TestCloseBeforeTheClusterForms(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.Start(1, 2)
		poll.Eventually(t, "they meet", func() bool {
			return strings.HasPrefix(c.Nodes[1].status().Reason, "bootstrap is waiting for node 3:")
		})
		n := c.Nodes[1]
		c.shutDown(1)
		r, _ := n.Do(context.Background(), request("a"))
		if r.Outcome != api.NotApplied || r.Code != api.CodeBootstrapping {
			t.Errorf("got %+v", r)
		}
	})
}

// A machine that panics ends its node, by name of the entry; its callers learn what is known, and
// nothing piles up behind it.
func TestMachinePanics(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := alone(t, simdisk.NewMem(1))
		leads(t, n)
		r, id := n.Do(context.Background(), request("panic"))
		if r.Outcome != api.Unknown || id == "" {
			t.Errorf("got %+v for request %q", r, id)
		}
		<-n.Done()
		if err := n.Err(); err == nil || !strings.Contains(err.Error(), "entry") {
			t.Errorf("the cause is %v", err)
		}
		if s := n.status(); s.Health != api.HealthQuarantined || !strings.Contains(s.Reason, "entry") {
			t.Errorf("health %s: %s", s.Health, s.Reason)
		}
		for range 100 {
			n.inbox.receive(host.Received{From: 2, Messages: []wire.Message{{Peer: api.ReadAsk{ID: 1}}}})
		}
		if p := n.inbox.take(host.Events{}, false); len(p.Received) > 0 {
			t.Errorf("%d messages wait for a loop that has ended", len(p.Received))
		}
		r, _ = n.Do(context.Background(), request("b"))
		if r.Outcome != api.NotApplied {
			t.Errorf("after its end: %+v", r)
		}
	})
}

// A failed fsync ends a node at once, and its peers go on without it.
func TestDiskFails(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		broken := map[uint64]*atomic.Bool{}
		for id := uint64(1); id <= 3; id++ {
			b := new(atomic.Bool)
			c.mems[id], broken[id] = simdisk.NewMem(id), b
			c.mems[id].SetHook(func(op simdisk.Op) error {
				if op.Kind == simdisk.OpDatasync && b.Load() {
					return syscall.EIO
				}
				return nil
			})
		}
		c.Start(1, 2, 3)
		old := c.Leader()
		do(t, c.Nodes[old], "a")
		broken[old].Store(true)
		failed := c.Nodes[old]
		r, id := failed.Do(context.Background(), request("b"))
		if r.Outcome == api.NotApplied || id == "" {
			t.Errorf("got %+v for request %q", r, id)
		}
		<-failed.Done()
		delete(c.Nodes, old)
		do(t, c.Nodes[c.Leader()], "c")
		if s := failed.status(); s.Health != api.HealthQuarantined {
			t.Errorf("health %s: %s", s.Health, s.Reason)
		}
		failed.Close(context.Background())
	})
}

// What peers say is bounded while the loop has not taken it, and nobody is left waiting.
func TestFlood(t *testing.T) {
	b := newInbox()
	const senders, size = 100, 1 << 20
	var sent sync.WaitGroup
	batch := make([]byte, size)
	for id := range raft.NodeID(senders) {
		sent.Go(func() {
			b.receive(host.Received{From: id, Messages: forward(batch)})
			b.wake.ring()
		})
	}
	taken := 0
	for taken < senders/2 {
		<-b.wake
		p := b.take(host.Events{}, false)
		taken += len(p.Received)
		if waiting := len(p.Received) * size; waiting > receivedMax+2*size {
			t.Errorf("%d bytes wait", waiting)
		}
	}
	b.take(host.Events{}, true)
	sent.Wait()
	if b.put(func(*host.Events) {}) {
		t.Error("an inbox without a loop takes more")
	}
}

// A node that closes marks the end of its log, unless it has not synced that log.
func TestCloseMarksTheLastWrite(t *testing.T) {
	for _, noFsync := range []bool{false, true} {
		t.Run(fmt.Sprint("no fsync ", noFsync), func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				mem := simdisk.NewMem(1)
				n := alone(t, mem, func(c *Config) { c.UnsafeNoFsync = noFsync })
				leads(t, n)
				do(t, n, "a")
				succeed(t, n.Close(t.Context()))
				var last disk.Place
				_, err := wal.Scan(mem.Dir(), func(r wal.Record) {
					last = disk.Place{File: r.File, Offset: r.Offset}
				})
				succeed(t, err, mem.Flip(last.File, last.Offset, 1))
				_, _, err = wal.Read(mem.Dir(), wal.Options{}, nil)
				if errors.As(err, new(*wal.DamageError)) == noFsync {
					t.Errorf("reading the log returns %v", err)
				}
			})
		})
	}
}

// An idle node closes although its disk hangs.
func TestCloseWhileTheMarkHangs(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c, gates := hangable(t, 1, time.Second, election)
		n := c.Nodes[c.Leader()]
		do(t, n, "a")
		time.Sleep(2 * spareDelay)
		gates[1].hold()
		c.shutDown(1)
		gates[1].release()
		time.Sleep(time.Second)
		c.Start(1)
		if got := tapeOf(t, c.Nodes[1]); got != "a" {
			t.Errorf("read %q", got)
		}
	})
}
