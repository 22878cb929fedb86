package replica

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// asks asks at n what became of o, and returns whether the applier would answer now.
func (w *world) asks(n, of *node, o *op, timeout uint64) (runs func() bool) {
	id := api.RequestID{Node: uint64(of.id), Boot: of.boot, Serial: o.serial}
	n.busy = true
	n.replica.Read(w.newOp(n, timeout).ticket, api.EncodeRequestID(nil, id),
		api.ReadOptions{Kind: api.RequestQuery}, timeout)
	n.pump()
	return func() bool { return len(n.jobs) > 0 && n.jobs[len(n.jobs)-1].query != nil }
}

// A request is in the log, and what that waits for takes longer than the request has time. Nobody
// is told meanwhile that nothing is known of it.
func TestNothingIsAbsentThatIsInTheLog(t *testing.T) {
	w, l := quiet(t, defaults(3, 83))
	for _, n := range w.nodes {
		if n != l {
			n.writeAt = w.now + 6000 // their disks hang
		}
	}
	o := w.submit(l, 1000)
	w.run(4000)
	w.expect(o, api.Unknown, api.CodeOutcomeUnknown)
	runs := w.asks(l, l, o, 1000)
	w.run(900)
	if runs() {
		t.Errorf("it is told that the request is %v", w.fate(l, l, o))
	}
	w.run(200)
	l.busy = false
	w.run(4000)
	if f := w.fate(l, l, o); f != api.FateApplied {
		t.Errorf("it is %v", f)
	}
}

// The entry is committed after the round of the question began, and before it ends.
func TestCommittedDuringTheRound(t *testing.T) {
	for shift := range uint64(8) {
		w, l := quiet(t, defaults(3, 90))
		n := w.follower()
		other := w.nodes[6-l.id-n.id-1]
		other.writeAt, n.writeAt = w.now+1000, w.now+2000
		o := w.submit(l, 300)
		w.run(995 + shift)
		w.expect(o, api.Unknown, api.CodeOutcomeUnknown)
		runs := w.asks(n, l, o, 500)
		for end := w.now + 600; len(n.jobs) == 0 && w.now < end; {
			w.step()
		}
		absent := false
		if len(n.jobs) == 1 && runs() {
			absent = w.fate(n, l, o) == api.FateAbsent
			n.jobs = nil
		}
		n.busy = false
		w.run(3000)
		if f := w.fate(n, l, o); absent && f == api.FateApplied {
			t.Errorf("%d ms: it was absent after its deadline, and then it is applied", shift)
		}
	}
}

// The entry is lost with its leader, and a configuration before it. Nobody writes, so that its
// index never comes.
func TestTheEntryUnderWayIsLost(t *testing.T) {
	w, l := quiet(t, defaults(3, 91))
	n := w.follower()
	w.run(500)
	w.drop(func(from, _ raft.NodeID, m any) bool { // entries do not arrive, heartbeats do
		r, _ := m.(raft.Message)
		a, ok := r.Body.(raft.AppendEntries)
		return ok && from == l.id && len(a.Entries) > 0
	})
	m := l.replica.Status().Members
	m.Directory = []byte("an address changed")
	if err := l.replica.Engine().Reconfigure(m); err != nil {
		t.Fatal(err)
	}
	l.pump()
	o := w.submit(l, 300)
	w.run(20)
	runs := w.asks(n, l, o, 60_000)
	w.until(100, "an index", func() bool { return len(n.replica.reads.granted) > 0 })
	l.crash()
	w.keep = nil
	w.until(50_000, "the answer", runs)
}
