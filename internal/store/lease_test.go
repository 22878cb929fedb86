package store_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// worker is one that reserves and settles, on one store. Step i has the op i.
type worker struct {
	t   *testing.T
	s   *store.Store
	at  uint64 // log time
	ops uint64
}

func newWorker(t *testing.T) *worker { return &worker{t: t, s: store.New()} }

// do does one thing, and lets end first what is due. It takes one op, and each end one more.
func (w *worker) do(c native.Command) execution.Reply {
	w.t.Helper()
	ctx := *testContext
	ctx.Op, ctx.LogTime = w.ops, w.at
	ctx.Op += w.s.Expire(&ctx).ExtraOps
	ctx.Op++
	w.ops = ctx.Op
	r := decoded(w.t, w.s.Apply(&ctx, native.EncodeCommand(nil, c)).Reply)
	r.Kind = 0
	return r
}

// reserve wants an item, and returns its lease.
func (w *worker) reserve(c native.Reserve, value string, deliveries uint64) native.Ack {
	w.t.Helper()
	r := w.do(c)
	if len(r.Values) != 1 || string(r.Values[0]) != value || r.Deliveries != deliveries ||
		r.Lease != w.ops {
		w.t.Fatalf("op %d reserves %+v, not %s for the %d. time", w.ops, r, value, deliveries)
	}
	return native.Ack{Stack: c.Stack, Lease: r.Lease}
}

// has compares a stack's items, the topmost first.
func (w *worker) has(stack, items string, reserved uint64) {
	w.t.Helper()
	var got []string
	for _, v := range query(w.t, w.s, native.Items{Stack: stack}).Values {
		got = append(got, string(v))
	}
	r := query(w.t, w.s, native.GetStack{Stack: stack})
	if strings.Join(got, " ") != items || r.Reserved != reserved {
		w.t.Fatalf("%s has %v, and %d are reserved", stack, got, r.Reserved)
	}
}

func (w *worker) wants(c native.Command, want execution.Reply) {
	w.t.Helper()
	if diff := cmp.Diff(want, w.do(c)); diff != "" {
		w.t.Fatalf("%+v (-want +got):\n%s", c, diff)
	}
}

// A reserved item is gone when it is acknowledged, and returns to its end when its lease ends: by
// its time, which can be extended, or at once.
func TestReservedItemsReturnOrAreDone(t *testing.T) {
	w := newWorker(t)
	top := native.Reserve{Stack: "q", LeaseMs: 100}
	bottom := native.Reserve{Stack: "q", LeaseMs: 50, End: keyspace.Bottom}
	lost := execution.Reply{Code: execution.LeaseLost}
	w.wants(top, execution.Reply{Code: execution.NoSuchStack})
	w.wants(native.CreateStack{Stack: "q"}, execution.Reply{Created: true})
	w.wants(top, execution.Reply{})
	w.do(native.Push{Stack: "q", Values: values("1", "2", "3", "4")})
	four, one := w.reserve(top, "4", 1), w.reserve(bottom, "1", 1)
	w.has("q", "3 2", 2)
	w.wants(four, execution.Reply{Size: 2})
	w.wants(four, lost)
	w.wants(native.Ack{Stack: "q", Lease: 99}, lost)
	w.wants(nackOf(one), execution.Reply{Size: 3})
	w.wants(native.Extend{Ack: one, LeaseMs: 1}, lost)
	w.has("q", "3 2 1", 0)

	one = w.reserve(bottom, "1", 2)
	w.at = 49
	w.wants(native.Extend{Ack: one, LeaseMs: 20}, execution.Reply{Size: 2})
	if w.at = 68; w.s.Due() != 69 {
		t.Errorf("the next lease ends at %d", w.s.Due())
	}
	w.do(native.Push{Stack: "q", Values: values("0"), End: keyspace.Bottom})
	w.has("q", "3 2 0", 1)
	w.at = 69
	w.wants(one, lost)
	w.has("q", "3 2 0 1", 0)
	one = w.reserve(bottom, "1", 3)
	w.reserve(bottom, "0", 1) // which took the place of another one
	w.wants(one, execution.Reply{Size: 2})

	// Who pops it has it, and whoever pushes it again pushes something new.
	w.wants(nackOf(w.reserve(top, "3", 1)), execution.Reply{Size: 2})
	w.do(native.Pop{Stack: "q", Count: 1})
	w.do(native.Push{Stack: "q", Values: values("3")})
	w.reserve(top, "3", 1)
}

// Items that return lie as before they were taken, in whichever order their leases end: by their
// times, one after another or together, or at once.
func TestReturnedItemsLieAsBefore(t *testing.T) {
	for _, end := range []keyspace.End{keyspace.Top, keyspace.Bottom} {
		for _, ends := range [][]uint64{{10, 20, 30}, {30, 20, 10}, {20, 10, 30}, {10, 10, 10}} {
			w := newWorker(t)
			w.do(native.Push{Stack: "q", Values: values("1", "2", "3", "4", "5")})
			var leases []native.Ack
			for i, ms := range ends {
				item := []string{"5", "4", "3"}[i]
				if end == keyspace.Bottom {
					item = []string{"1", "2", "3"}[i]
				}
				leases = append(leases,
					w.reserve(native.Reserve{Stack: "q", End: end, LeaseMs: ms}, item, 1))
			}
			for w.at = range uint64(31) {
				w.do(native.CreateStack{Stack: "q"})
			}
			w.has("q", "5 4 3 2 1", 0)
			w.wants(leases[0], execution.Reply{Code: execution.LeaseLost})
		}
	}

	// What was pushed meanwhile stays further in, and what was taken again returns to its place.
	w := newWorker(t)
	top := native.Reserve{Stack: "q", LeaseMs: 100}
	w.do(native.Push{Stack: "q", Values: values("1", "2", "3")})
	three, two := w.reserve(top, "3", 1), w.reserve(top, "2", 1)
	w.do(native.Push{Stack: "q", Values: values("new")})
	w.do(nackOf(three))
	w.do(nackOf(w.reserve(top, "3", 2)))
	w.do(nackOf(two))
	w.has("q", "3 2 new 1", 0)
}

// An item that was given out too often goes to the dead ones, unless there can be none.
func TestDeadItems(t *testing.T) {
	w := newWorker(t)
	w.do(native.Push{Stack: "q", Values: values("1", "2")})
	twice := native.Reserve{Stack: "q", LeaseMs: 10, MaxDeliveries: 2}
	w.wants(nackOf(w.reserve(twice, "2", 1)), execution.Reply{Size: 2})
	w.reserve(twice, "2", 2)
	w.at = 10
	w.do(native.CreateStack{Stack: "other"})
	w.has("q", "1", 0)
	w.has("q.dead", "2", 0)
	w.reserve(native.Reserve{Stack: "q.dead", LeaseMs: 10}, "2", 1)

	w.do(native.PutKey{Key: "k.dead"})
	long := strings.Repeat("x", keyspace.MaxNameBytes-4)
	for _, name := range []string{"k", long} {
		w.do(native.Push{Stack: name, Values: values("1")})
		once := native.Reserve{Stack: name, LeaseMs: 10, MaxDeliveries: 1}
		w.wants(nackOf(w.reserve(once, "1", 1)), execution.Reply{Size: 1})
		w.wants(nackOf(w.reserve(once, "1", 2)), execution.Reply{Size: 1})
	}
}

// A stack that is deleted takes what is reserved of it along, and nothing of another one.
func TestADeletedStackHasNoLeases(t *testing.T) {
	w := newWorker(t)
	hash, size := w.s.Hash(), w.s.Bytes()
	all := []string{"a", "ab", "b"}
	leases := map[string]native.Ack{}
	for _, name := range all {
		w.do(native.Push{Stack: name, Values: values("1", "2", "3")})
		leases[name] = w.reserve(native.Reserve{Stack: name, LeaseMs: 10}, "3", 1)
		w.do(nackOf(w.reserve(native.Reserve{Stack: name, LeaseMs: 10}, "2", 1)))
	}
	w.wants(native.DeleteStack{Stack: "a"}, execution.Reply{})
	w.wants(leases["a"], execution.Reply{Code: execution.NoSuchStack})
	w.do(native.Push{Stack: "a", Values: values("1", "2")})
	w.wants(leases["a"], execution.Reply{Code: execution.LeaseLost})
	w.reserve(native.Reserve{Stack: "a", LeaseMs: 10}, "2", 1)
	w.has("ab", "2 1", 1)
	for _, name := range all {
		w.wants(native.DeleteStack{Stack: name}, execution.Reply{})
	}
	if w.s.Hash() != hash || w.s.Bytes() != size || w.s.Due() != 0 {
		t.Errorf("%d bytes are left, and %d is due", w.s.Bytes()-size, w.s.Due())
	}
}

// A transaction can hand an item over: it is acknowledged, and what came of it is pushed, or
// neither. It reserves one item of a stack at most, since a lease is known by its op.
func TestLeasesInTransactions(t *testing.T) {
	w := newWorker(t)
	w.do(native.Push{Stack: "q", Values: values("1", "2")})
	two := w.reserve(native.Reserve{Stack: "q", LeaseMs: 10}, "2", 1)
	next := native.Push{Stack: "next", Values: values("done")}
	over := native.Txn{Then: []native.Step{doing(next), doing(two)}}
	if r := w.do(over); r.Code != execution.OK {
		t.Fatalf("it is answered %+v", r)
	}
	if r := w.do(over); r.Code != execution.LeaseLost || r.Txn.Failed != 2 {
		t.Fatalf("once more it is answered %+v", r)
	}
	w.has("next", "done", 0)
	reserve := doing(native.Reserve{Stack: "q", LeaseMs: 10})
	other := doing(native.Reserve{Stack: "next", LeaseMs: 10})
	if r := w.do(native.Txn{Then: []native.Step{reserve, other,
		reserve}}); r.Code != execution.BadRequest {
		t.Fatalf("two of one stack: %+v", r)
	}
	if r := w.do(native.Txn{Then: []native.Step{reserve, other}}); r.Code != execution.OK {
		t.Fatalf("one of each of two: %+v", r)
	}
	w.has("next", "", 1)
}

// TestSucceedReturnsItems: in a restored cluster, reserved items are back in their places, also one
// that has had its last delivery, and their leases are over.
func TestSucceedReturnsItems(t *testing.T) {
	w := newWorker(t)
	w.do(native.Push{Stack: "s", Values: values("a", "b", "c")})
	ack := w.reserve(native.Reserve{Stack: "s", LeaseMs: 1000, MaxDeliveries: 1}, "c", 1)
	w.reserve(native.Reserve{Stack: "s", LeaseMs: 1000}, "b", 1)
	w.s.Succeed(&statemachine.Context{Op: 1 << 40, Version: 4})
	if w.has("s", "c b a", 0); w.do(ack).Code != execution.LeaseLost || w.s.Due() != 0 {
		t.Error("a lease of the old cluster still holds")
	}
	if again := restored(t, w.s.Snapshot()); again.Hash() != w.s.Hash() {
		t.Error("a snapshot has another hash")
	}
}

func nackOf(a native.Ack) native.Nack { return native.Nack{Stack: a.Stack, Lease: a.Lease} }

// A worker lets a job finish only if the store reports that the job has acknowledged itself.
func TestLeaseEndedByAnAckIsReported(t *testing.T) {
	s := newCurrentStore(t)
	want := map[uint64]execution.Code{}
	check := func() {
		t.Helper()
		for lease, code := range want {
			extend := native.Extend{Ack: native.Ack{Stack: "q", Lease: lease}, LeaseMs: 1}
			if got := s.request(extend).Code; got != code {
				t.Fatalf("lease %d has the code %d, want %d", lease, got, code)
			}
		}
	}
	// The record covers 2²⁰ ops, so the second round has the same places in it.
	for round := range uint64(2) {
		clear(want)
		s.ctx.Op = round << 20
		s.request(native.Push{Stack: "q", Values: valuesOf(70, 1)})
		for i, row := range s.request(reserveMany(70, "q")).Page.Rows {
			lease := native.Ack{Stack: "q", Lease: row.Number}
			if i%3 == int(round) {
				s.request(lease)
				want[row.Number] = execution.LeaseAcked
			} else {
				s.request(nackOf(lease))
				want[row.Number] = execution.LeaseLost
			}
		}
		s.Store = restored(t, s.Snapshot())
		check()
	}
}
