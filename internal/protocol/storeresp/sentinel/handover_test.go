package sentinel

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node"
)

const silence = time.Second

// follower is node 2 of three, with one connection. Node 1 leads at first.
type follower struct {
	*Sentinel
	gate   *Gate
	leader atomic.Uint64
}

func newFollower(t *testing.T) *follower {
	f := &follower{}
	f.leader.Store(1)
	f.Sentinel = New(t.Context(), Node{
		Status: f.status,
		Leadership: func() (node.Leadership, <-chan struct{}) {
			return node.Leadership{Leader: f.leader.Load()}, nil
		},
		IsLeaving:         func() bool { return false },
		HasClients:        func() bool { return true },
		HasWritesInFlight: func() bool { return f.gate.InFlight() },
	})
	f.gate = f.NewGate()
	f.Refresh()
	return f
}

func (f *follower) status() api.Status {
	s := api.Status{
		NodeID: 2, LeaderID: f.leader.Load(), LeaderServes: true, Commit: 1, Applied: 1,
		SilentMs: uint64(silence.Milliseconds()),
	}
	for i, address := range []string{"a:1", "b:1", "c:1"} {
		m := api.MemberStatus{ID: uint64(i + 1), Responding: true, RESP: address}
		s.Members = append(s.Members, m)
	}
	return s
}

// askFor asks as a leader does, and returns the last answer.
func (f *follower) askFor(d time.Duration) (ready bool) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		ready = f.PrepareTransfer()
	}
	return ready
}

// expectHeldAfter tries a write on a connection once some time has passed.
func expectHeldAfter(t *testing.T, g *Gate, d time.Duration, want bool) {
	t.Helper()
	time.Sleep(d)
	if held := g.Begin(nil) != nil; held != want {
		t.Errorf("the write is held: %t, want %t", held, want)
	}
	g.EndPipeline()
}

func TestHandoverAtAFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower(t)
		f.gate.Begin(nil)
		if f.askFor(500 * time.Millisecond) {
			t.Error("the node is ready with a write in flight")
		}
		f.gate.EndPipeline()
		if !f.askFor(silence + 500*time.Millisecond) { // the leader waits for another node
			t.Error("the node is not ready")
		}
		expectHeldAfter(t, f.gate, silence/2, true)
		late := f.NewGate()
		f.leader.Store(3)
		expectHeldAfter(t, f.gate, switchGrace/2, true)
		expectHeldAfter(t, late, 0, true)
		expectHeldAfter(t, f.gate, switchGrace, false)
	})
}

func TestHandoverAtTheNewMasterAdmitsNewConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower(t)
		f.askFor(200 * time.Millisecond)
		late := f.NewGate()
		expectHeldAfter(t, late, 0, true)
		f.leader.Store(2)
		expectHeldAfter(t, late, switchGrace/2, false)
		expectHeldAfter(t, f.gate, 0, true)
		expectHeldAfter(t, f.gate, switchGrace, false)
	})
}

func TestHandoverEndsWithoutATransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower(t)
		h := f.BeginHandover()
		f.askFor(maxLeaderDelay + silence + 100*time.Millisecond)
		select {
		case <-h.Done():
		default:
			t.Error("a leader that keeps asking holds the writes for good")
		}
		expectHeldAfter(t, f.gate, 2*silence, false)
	})
}
