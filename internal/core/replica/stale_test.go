package replica

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// freshMs is how old a state is at most, by what its node says, while all is well: RetryMs, a tick
// and a round trip.
const freshMs = 200 + 20

// A process that was stopped had no ticks meanwhile. What it read last is as old as its clock
// says, not as its ticks do.
func TestStaleAfterPause(t *testing.T) {
	w, _ := quiet(t, defaults(3, 40))
	n := w.follower()
	w.advance(w.now + 10_000)
	for id := raft.NodeID(1); id <= 3; id++ { // an input before the next tick, and from no leader
		if id != n.id && id != n.replica.Status().Leader {
			n.replica.Lost(id)
		}
	}
	old := w.read(n, api.ReadOptions{Consistency: api.Stale}, 1000)
	bound := w.read(n, api.ReadOptions{Consistency: api.Stale, MaxStaleMs: 500}, 1000)
	n.pump()
	for len(n.jobs) > 0 {
		w.step()
	}
	if !old.done() || old.staleMs < 10_000 {
		t.Errorf("a read after a pause of 10 s claims to be %d ms old", old.staleMs)
	}
	if bound.outcome == api.Applied {
		t.Error("a read that may be 500 ms old is served after a pause of 10 s")
	}
}

// What waited for a process that stood still says nothing of the time meanwhile, also when it is
// read after the first tick.
func TestStaleReadsAfterOldNews(t *testing.T) {
	w, l := quiet(t, defaults(3, 44))
	n := w.follower()
	s := l.replica.Status()
	w.advance(w.now + 10_000)
	n.replica.Tick()
	n.receive(l.id, raft.Message{From: l.id, To: n.id, Term: s.Hard.CurrentTerm,
		Body: raft.Heartbeat{Commit: s.Commit, CommitTerm: s.LastTerm}})
	stale := func() uint64 {
		o := w.read(n, api.ReadOptions{Consistency: api.Stale}, 1000)
		n.pump()
		return o.staleMs
	}
	if age := stale(); age < 10_000 {
		t.Errorf("after a pause of 10 s, and news from before, it claims to be %d ms old", age)
	}
	w.run(300)
	if age := stale(); age > freshMs {
		t.Errorf("300 ms after a pause it says %d ms", age)
	}
}

// A leader knows that nobody else leads by as much as a majority answers it. Cut off, its age grows
// from then on, and not only when it gives up.
func TestALeadersAge(t *testing.T) {
	for _, nodes := range []int{1, 3, 5} {
		w, l := quiet(t, defaults(nodes, 42))
		stale := func() uint64 {
			o := w.read(l, api.ReadOptions{Consistency: api.Stale}, 1000)
			l.pump()
			return o.staleMs
		}
		if age := stale(); age > freshMs {
			t.Errorf("%d nodes: a leader that is answered says %d ms", nodes, age)
		}
		answering := nodes/2 + 1 // itself and one more than it needs, then one less
		for _, n := range w.nodes {
			if n == l {
				continue
			}
			if answering--; answering <= 0 {
				w.isolate(n.id, true)
			}
		}
		w.run(200)
		if age := stale(); age > freshMs {
			t.Errorf("%d nodes: a leader that a majority answers says %d ms", nodes, age)
		}
		w.isolate(l.id, true)
		w.run(250)
		age, leads := stale(), l.replica.lead != nil
		if nodes > 1 && (!leads || age < 240 || age > 250+freshMs) || nodes == 1 && age > freshMs {
			t.Errorf("%d nodes: alone for 250 ms, it leads: %v, and says %d ms", nodes, leads, age)
		}
		w.run(250)
		if age := stale(); nodes > 1 && age < 490 {
			t.Errorf("%d nodes: alone for 500 ms, it says %d ms", nodes, age)
		}
	}
}

// A leader whose process stood still was answered by nobody meanwhile.
func TestALeadersAgeAfterAPause(t *testing.T) {
	w, l := quiet(t, defaults(3, 43))
	w.advance(w.now + 10_000)
	l.replica.Lost(w.follower().id) // an input before the next tick
	o := w.read(l, api.ReadOptions{Consistency: api.Stale}, 1000)
	l.pump()
	for len(l.jobs) > 0 {
		w.step()
	}
	if !o.done() || o.staleMs < 10_000 {
		t.Errorf("a leader's read after a pause of 10 s claims to be %d ms old", o.staleMs)
	}
}

// A node that hears the leader, and is told of what it has not got, is as old as its state.
func TestTheAgeOfALateNode(t *testing.T) {
	w, l := quiet(t, defaults(3, 45))
	n := w.follower()
	stale := func(max uint64) *op {
		o := w.read(n, api.ReadOptions{Consistency: api.Stale, MaxStaleMs: max}, 1000)
		n.pump()
		return o
	}
	w.isolate(n.id, true)
	w.run(2000)
	write := w.submit(l, 1000)
	w.until(1000, "the write", write.done)
	// The leader lives, and what it sends is lost but for the word that there is something.
	w.isolate(n.id, false)
	w.drop(func(from, to raft.NodeID, m any) bool {
		message, ok := m.(raft.Message)
		if !ok || to != n.id {
			return false
		}
		a, entries := message.Body.(raft.AppendEntries)
		return entries && len(a.Entries) > 0
	})
	s := l.replica.Status()
	n.receive(l.id, raft.Message{From: l.id, To: n.id, Term: s.Hard.CurrentTerm,
		Body: raft.AppendEntries{PrevLogIndex: s.LastIndex, PrevLogTerm: s.LastTerm,
			LeaderCommit: s.Commit}})
	w.run(500)
	if n.replica.Status().Leader != l.id || n.replica.Status().QuietTicks > 10 {
		t.Fatal("it does not hear the leader")
	}
	if o := stale(0); o.staleMs < 2400 {
		t.Errorf("without an entry of 2.5 s ago it says %d ms", o.staleMs)
	}
	bounded := stale(1000)
	w.run(1000)
	w.expect(bounded, api.NotApplied, api.CodeNoLeader)
	w.keep = nil
	w.until(2000, "the entry", func() bool { return n.state.Point().Index == uint64(s.Commit) })
	w.until(w.o.config.RetryMs, "the next round", func() bool { return n.replica.StaleMs() <= 100 })
	if o := stale(100); o.outcome != api.Applied || o.staleMs > 100 || o.size != write.size {
		t.Errorf("caught up, it says %d ms", o.staleMs)
	}
	w.settle()

	n.crash()
	w.run(1000)
	n.start()
	if o := stale(0); o.staleMs != api.NeverHeardMs {
		t.Errorf("just started, it says %d ms", o.staleMs)
	}
	w.until(1000, "it knows its leader", func() bool { return n.core.Status().Leader != 0 })
	w.run(30)
	if o := stale(0); o.staleMs > 30 {
		t.Errorf("it has heard its leader, and says %d ms", o.staleMs)
	}
}
