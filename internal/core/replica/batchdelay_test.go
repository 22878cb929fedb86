package replica

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// loopClients runs clients that each send their next write one ms after a reply, until they have
// sent writes in all. They start one after the other. It returns the writes, all answered.
func (w *world) loopClients(n *node, clients, writes int) (sent []*op) {
	open := map[*op]bool{}
	send := func() {
		if len(sent) < writes {
			sent = append(sent, w.submit(n, 1000))
			open[sent[len(sent)-1]] = true
		}
	}
	for i := range clients {
		w.at(uint64(i%3), send)
	}
	w.spy = func() {
		for o := range open {
			if o.done() {
				delete(open, o)
				w.at(1, send)
			}
		}
	}
	w.until(10_000, "all replies", func() bool { return len(sent) == writes && len(open) == 0 })
	w.spy = nil
	return sent
}

// commitDelay returns how long the followers take to learn the leader's commit index, in ms.
func (w *world) commitDelay(leader *node) uint64 {
	began, commit := w.now, leader.replica.Status().Commit
	w.until(1000, "the commit index", func() bool {
		for _, n := range w.nodes {
			if n.replica.Status().Commit < commit {
				return false
			}
		}
		return true
	})
	return w.now - began
}

func TestBatchDelayCollectsClients(t *testing.T) {
	w, l := zones(t, 8)
	const clients, rounds = 30, 50
	before := w.proposals()
	w.loopClients(l, clients, clients*rounds)
	if entries := w.proposals() - before; entries > rounds+3 {
		t.Errorf("%d rounds of %d clients took %d entries", rounds, clients, entries)
	}
	w.settle()
}

func TestBatchDelayNeverDelaysALoneClient(t *testing.T) {
	w, l := quiet(t, defaults(3, 1))
	heartbeats := 0
	w.keep = func(_, _ raft.NodeID, m any) bool {
		if m, ok := m.(raft.Message); ok {
			if _, ok := m.Body.(raft.Heartbeat); ok {
				heartbeats++
			}
		}
		return true
	}
	const writes = 200
	for _, o := range w.loopClients(l, 1, writes) {
		if roundTrip := 2 * w.o.netMax; o.ret-o.inv != roundTrip {
			t.Fatalf("a write took %d ms, and a round trip %d", o.ret-o.inv, roundTrip)
		}
	}
	if heartbeats > writes/2 { // one for each write and follower, if the commit index is not deferred
		t.Errorf("%d heartbeats for %d writes", heartbeats, writes)
	}
}

func TestBatchDelayEndsIfClientsStayAway(t *testing.T) {
	const syncMs = 8
	w, l := zones(t, syncMs)
	w.loopClients(l, 30, 300)
	o := w.submit(l, 1000)
	w.until(1000, "a reply", o.done)
	if want := maxBatchDelayMs + syncMs + 2*w.o.netMax; o.ret-o.inv != want {
		t.Errorf("the write took %d ms, want %d", o.ret-o.inv, want)
	}
}

func TestBatchDelayBoundsTheDelayOfFollowers(t *testing.T) {
	for seed := range uint64(20) {
		w, l := quiet(t, defaults(3, seed))
		w.run(100 + seed)
		w.until(1000, "a reply", w.submit(l, 1000).done)
		if delay := w.commitDelay(l); delay > w.o.netMax {
			t.Errorf("seed %d: followers learn of an isolated write after %d ms", seed, delay)
		}
		w.loopClients(l, 1, 20)
		if delay := w.commitDelay(l); delay > maxBatchDelayMs+w.o.netMax {
			t.Errorf("seed %d: followers learn of the last of many writes after %d ms", seed, delay)
		}
	}
}

func TestBatchDelayNeverDelaysAFollowersClient(t *testing.T) {
	w, _ := quiet(t, defaults(3, 1))
	w.run(100)
	for _, o := range w.loopClients(w.follower(), 1, 50) {
		w.expect(o, api.Applied, "")
		if limit := 4 * w.o.netMax; o.ret-o.inv > limit {
			t.Fatalf("a forwarded write took %d ms, more than %d", o.ret-o.inv, limit)
		}
	}
}

func TestBatchDelayCollectsReads(t *testing.T) {
	w, l := quiet(t, defaults(3, 1))
	l.replica.pace.roundTrip.current = 0 // as on a fast network, where the CPUs are the limit
	read := func(count int) (last *op) {
		for range count {
			last = w.read(l, api.ReadOptions{}, 1000)
			l.pump()
		}
		return last
	}
	w.until(1000, "two rounds", read(1+minDelayedBatch).done)
	read(minDelayedBatch - 1)
	if len(l.replica.reads.round.readers) > 0 {
		t.Error("a round began before the readers were back")
	}
	w.until(1000, "a round", read(1).done)
	if l.replica.reads.len() > 0 {
		t.Error("the readers did not share a round")
	}
	o := read(1) // the others stay away
	w.until(1000, "a reply", o.done)
	if o.ret-o.inv > maxBatchDelayMs+2*w.o.netMax {
		t.Errorf("the read took %d ms", o.ret-o.inv)
	}
}

// TestBatchDelayOfReadsEndsWithTheirRound: it does not outlast a round that fails at once.
func TestBatchDelayOfReadsEndsWithTheirRound(t *testing.T) {
	w, l := quiet(t, defaults(3, 1))
	l.replica.pace.roundTrip.current = 0
	l.replica.reads.delay = newBatchDelay(w.now, minDelayedBatch)
	for range minDelayedBatch {
		w.read(l, api.ReadOptions{}, 1000)
		l.pump()
	}
	if missing := l.replica.missingReads(); missing != 0 {
		t.Errorf("the round has begun, and the next one waits for %d reads", missing)
	}
}

// TestBatchDelayResumesForReturningClients: on a slow disk, two groups that take turns would each
// need twice as long as one group.
func TestBatchDelayResumesForReturningClients(t *testing.T) {
	w, l := zones(t, 8)
	w.randomLoad(func() *op { return w.submit(l, 5000) })
	const clients, rounds = 30, 120
	writes := w.loopClients(l, clients, clients*rounds)
	for _, o := range writes[clients*(rounds-20) : clients*(rounds-2)] {
		if ms := o.ret - o.inv; ms > 10 {
			t.Fatalf("a write took %d ms, more than one commit", ms)
		}
	}
}

func TestBatchDelaySparesIndependentReaders(t *testing.T) {
	w, l := quiet(t, defaults(3, 1))
	ms := w.randomLoad(func() *op {
		o := w.read(l, api.ReadOptions{}, 1000)
		l.pump()
		return o
	})
	if ms > 2.75 {
		t.Errorf("the mean read took %.2f ms, with a round trip of 2 ms", ms)
	}
}
