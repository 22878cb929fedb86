package replica

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/raft"
)

// fill says how much room the disks of some nodes have, and lets all hear of it.
func (w *world) fill(s api.Space, nodes ...*node) {
	for _, n := range nodes {
		n.replica.SetSpace(s)
		n.pump()
	}
	w.run(500)
}

func (w *world) others(than *node) (all []*node) {
	for _, n := range w.nodes {
		if n != than {
			all = append(all, n)
		}
	}
	return all
}

// TestFullMajority: once the disks of a majority are full, every node refuses writes at once, and
// answers reads. What the leader had not taken before it knew is refused as well, for good.
func TestFullMajority(t *testing.T) {
	w, l := quiet(t, defaults(3, 60))
	full := w.others(l)
	full[0].replica.SetSpace(api.SpaceLow)
	full[0].pump()
	w.run(500)
	if o := w.submit(l, 1000); o.code == api.CodeNoSpace {
		t.Error("refused, though a majority has room")
	}
	if o := w.submit(full[0], 1000); o.code != api.CodeNoSpace {
		t.Errorf("taken by a full node: %+v", o)
	}
	// The leader is full too; the one that has room does not know yet.
	l.replica.SetSpace(api.SpaceLow)
	l.replica.handedAt = w.now // and does not hand over
	l.pump()
	late := w.submit(full[1], 1000)
	if late.done() {
		t.Fatalf("%+v", late)
	}
	w.until(100, "the answer", late.done)
	if late.code != api.CodeNoSpace || late.outcome != api.NotApplied {
		t.Errorf("%+v", late)
	}
	for _, n := range w.nodes {
		if o := w.submit(n, 1000); o.code != api.CodeNoSpace {
			t.Errorf("n%d takes a write: %+v", n.id, o)
		}
		read := w.read(n, api.ReadOptions{}, 1000)
		n.pump()
		w.until(500, "a read", read.done)
		if read.outcome != api.Applied {
			t.Errorf("n%d refuses a read: %+v", n.id, read)
		}
	}
	w.fill(api.SpaceEnough, w.nodes...)
	for _, n := range w.nodes {
		o := w.submit(n, 1000)
		w.until(500, "a write", o.done)
		if o.outcome != api.Applied {
			t.Errorf("n%d: %+v", n.id, o)
		}
	}
	w.settle()
}

// TestFullLeader: a leader whose disk is full hands over to a node with room, and keeps leading
// when there is none.
func TestFullLeader(t *testing.T) {
	w, l := quiet(t, defaults(3, 61))
	rest := w.others(l)
	w.fill(api.SpaceLow, rest[0])
	l.replica.SetSpace(api.SpaceLow)
	l.pump()
	w.until(1000, "another leads", func() bool { return w.leader() == rest[1] })
	term := rest[1].core.Status().Hard.CurrentTerm
	w.fill(api.SpaceLow, rest[1])
	w.run(5000)
	if s := rest[1].core.Status(); s.Role != raft.Leader || s.Hard.CurrentTerm != term {
		t.Errorf("%v of term %d, was of %d", s.Role, s.Hard.CurrentTerm, term)
	}
	w.settle()
}

func TestFullLeaderPreparesItsClientsForTheTransfer(t *testing.T) {
	w, l := quiet(t, defaults(3, 61))
	prepared := false
	l.replica.config.PrepareTransfer = func() bool { return prepared }
	w.fill(api.SpaceLow, l)
	if w.leader() != l {
		t.Fatal("the leadership has moved before the clients were ready")
	}
	prepared = true
	w.until(1000, "another leads", func() bool { return w.leader() != nil && w.leader() != l })
	w.settle()
}

// TestLargeRequest: a leader that knows of no room for a large request refuses it, and takes the
// small ones of the same node.
func TestLargeRequest(t *testing.T) {
	o := defaults(3, 63)
	o.config.MaxInflightBytes = 16 << 20
	w, l := quiet(t, o)
	rest := w.others(l)
	w.fill(api.SpaceFor(8<<20), rest[0])
	l.replica.SetSpace(api.SpaceFor(8 << 20)) // and rest[1] does not know yet
	l.pump()
	large := w.newOp(rest[1], 1000)
	large.serial = rest[1].replica.Submit(large.ticket, api.Request{
		Command: native.EncodeCommand(nil,
			native.Push{Stack: "s", Values: [][]byte{make([]byte, 8<<20)}}),
	}, 1000)
	rest[1].pump()
	if large.done() {
		t.Fatalf("%+v", large)
	}
	w.until(100, "the answer", large.done)
	small := w.submit(rest[1], 1000)
	w.until(500, "a small one", small.done)
	if large.code != api.CodeNoSpace || small.outcome != api.Applied {
		t.Errorf("%+v, %+v", large, small)
	}
	w.settle()
}

// TestWhatFrees: where there is little room, what gives some back is taken.
func TestWhatFrees(t *testing.T) {
	o := defaults(1, 62)
	o.config.Frees = func(q *api.Request) bool { return q.Kind == api.MachineCommand }
	w, l := quiet(t, o)
	w.fill(api.SpaceLow, l)
	taken := w.submit(l, 1000)
	w.until(100, "a write", taken.done)
	w.fill(api.SpaceNone, l)
	if refused := w.submit(l, 1000); taken.outcome != api.Applied || refused.code != api.CodeNoSpace {
		t.Errorf("%+v, %+v", taken, refused)
	}
	w.settle()
}

// A follower that has not heard yet that no room is left must not resend a refused pop for ever.
func TestRefusedBatchIsNotResent(t *testing.T) {
	o := defaults(5, 64)
	o.config.Frees = func(q *api.Request) bool { return q.Kind == api.MachineCommand }
	w, l := quiet(t, o)
	rest := w.others(l)
	refusals := 0
	w.drop(func(_, _ raft.NodeID, m any) bool {
		if _, is := m.(api.Refusal); is {
			refusals++
		}
		_, tellsSpace := m.(api.ReadAnswer)
		return tellsSpace
	})
	w.fill(api.SpaceNone, rest[1:]...)
	pop := w.submit(rest[0], 1000)
	w.run(200)
	if refusals != 1 {
		t.Fatalf("the leader has sent %d refusals", refusals)
	}
	w.expect(pop, api.NotApplied, api.CodeNoSpace)
}
