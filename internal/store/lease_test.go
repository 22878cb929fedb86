package store_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/internal/store"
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
func (w *worker) do(c store.Command) store.Reply {
	w.t.Helper()
	ctx := *testContext
	ctx.Op, ctx.LogTime = w.ops, w.at
	w.s.Expire(&ctx)
	ctx.Op++
	w.ops = ctx.Op
	r := decoded(w.t, w.s.Apply(&ctx, store.EncodeCommand(nil, c)))
	r.Kind = 0
	return r
}

// reserve wants an item, and returns its lease.
func (w *worker) reserve(c store.Reserve, value string, deliveries uint64) store.Ack {
	w.t.Helper()
	r := w.do(c)
	if len(r.Values) != 1 || string(r.Values[0]) != value || r.Deliveries != deliveries ||
		r.Lease != w.ops {
		w.t.Fatalf("op %d reserves %+v, not %s for the %d. time", w.ops, r, value, deliveries)
	}
	return store.Ack{Stack: c.Stack, Lease: r.Lease}
}

// has compares a stack's items, the topmost first.
func (w *worker) has(stack, items string, reserved uint64) {
	w.t.Helper()
	var got []string
	for _, v := range query(w.t, w.s, store.Items{Stack: stack}).Values {
		got = append(got, string(v))
	}
	r := query(w.t, w.s, store.GetStack{Stack: stack})
	if strings.Join(got, " ") != items || r.Reserved != reserved {
		w.t.Fatalf("%s has %v, and %d are reserved", stack, got, r.Reserved)
	}
}

func (w *worker) wants(c store.Command, want store.Reply) {
	w.t.Helper()
	if diff := cmp.Diff(want, w.do(c)); diff != "" {
		w.t.Fatalf("%+v (-want +got):\n%s", c, diff)
	}
}

// A reserved item is gone when it is acknowledged, and returns to its end when its lease ends: by
// its time, which can be extended, or at once.
func TestReservedItemsReturnOrAreDone(t *testing.T) {
	w := newWorker(t)
	top := store.Reserve{Stack: "q", LeaseMs: 100}
	bottom := store.Reserve{Stack: "q", LeaseMs: 50, End: store.Bottom}
	lost := store.Reply{Code: store.LeaseLost}
	w.wants(top, store.Reply{Code: store.NoSuchStack})
	w.wants(store.CreateStack{Stack: "q"}, store.Reply{Created: true})
	w.wants(top, store.Reply{})
	w.do(store.Push{Stack: "q", Values: values("1", "2", "3", "4")})
	four, one := w.reserve(top, "4", 1), w.reserve(bottom, "1", 1)
	w.has("q", "3 2", 2)
	w.wants(four, store.Reply{Size: 2})
	w.wants(four, lost)
	w.wants(store.Ack{Stack: "q", Lease: 99}, lost)
	w.wants(store.Nack(one), store.Reply{Size: 3})
	w.wants(store.Extend{Ack: one, LeaseMs: 1}, lost)
	w.has("q", "3 2 1", 0)

	one = w.reserve(bottom, "1", 2)
	w.at = 49
	w.wants(store.Extend{Ack: one, LeaseMs: 20}, store.Reply{Size: 2})
	if w.at = 68; w.s.Due() != 69 {
		t.Errorf("the next lease ends at %d", w.s.Due())
	}
	w.do(store.Push{Stack: "q", Values: values("0"), End: store.Bottom})
	w.has("q", "3 2 0", 1)
	w.at = 69
	w.wants(one, lost)
	w.has("q", "3 2 0 1", 0)
	one = w.reserve(bottom, "1", 3)
	w.reserve(bottom, "0", 1) // which took the place of another one
	w.wants(one, store.Reply{Size: 2})

	// Who pops it has it, and whoever pushes it again pushes something new.
	w.wants(store.Nack(w.reserve(top, "3", 1)), store.Reply{Size: 2})
	w.do(store.Pop{Stack: "q", Count: 1})
	w.do(store.Push{Stack: "q", Values: values("3")})
	w.reserve(top, "3", 1)
}

// Items that return lie as before they were taken, in whichever order their leases end: by their
// times, one after another or together, or at once.
func TestReturnedItemsLieAsBefore(t *testing.T) {
	for _, end := range []store.End{store.Top, store.Bottom} {
		for _, ends := range [][]uint64{{10, 20, 30}, {30, 20, 10}, {20, 10, 30}, {10, 10, 10}} {
			w := newWorker(t)
			w.do(store.Push{Stack: "q", Values: values("1", "2", "3", "4", "5")})
			var leases []store.Ack
			for i, ms := range ends {
				item := []string{"5", "4", "3"}[i]
				if end == store.Bottom {
					item = []string{"1", "2", "3"}[i]
				}
				leases = append(leases,
					w.reserve(store.Reserve{Stack: "q", End: end, LeaseMs: ms}, item, 1))
			}
			for w.at = range uint64(31) {
				w.do(store.CreateStack{Stack: "q"})
			}
			w.has("q", "5 4 3 2 1", 0)
			w.wants(leases[0], store.Reply{Code: store.LeaseLost})
		}
	}

	// What was pushed meanwhile stays further in, and what was taken again returns to its place.
	w := newWorker(t)
	top := store.Reserve{Stack: "q", LeaseMs: 100}
	w.do(store.Push{Stack: "q", Values: values("1", "2", "3")})
	three, two := w.reserve(top, "3", 1), w.reserve(top, "2", 1)
	w.do(store.Push{Stack: "q", Values: values("new")})
	w.do(store.Nack(three))
	w.do(store.Nack(w.reserve(top, "3", 2)))
	w.do(store.Nack(two))
	w.has("q", "3 2 new 1", 0)
}

// An item that was given out too often goes to the dead ones, unless there can be none.
func TestDeadItems(t *testing.T) {
	w := newWorker(t)
	w.do(store.Push{Stack: "q", Values: values("1", "2")})
	twice := store.Reserve{Stack: "q", LeaseMs: 10, MaxDeliveries: 2}
	w.wants(store.Nack(w.reserve(twice, "2", 1)), store.Reply{Size: 2})
	w.reserve(twice, "2", 2)
	w.at = 10
	w.do(store.CreateStack{Stack: "other"})
	w.has("q", "1", 0)
	w.has("q.dead", "2", 0)
	w.reserve(store.Reserve{Stack: "q.dead", LeaseMs: 10}, "2", 1)

	w.do(store.PutKey{Key: "k.dead"})
	long := strings.Repeat("x", store.MaxNameBytes-4)
	for _, name := range []string{"k", long} {
		w.do(store.Push{Stack: name, Values: values("1")})
		once := store.Reserve{Stack: name, LeaseMs: 10, MaxDeliveries: 1}
		w.wants(store.Nack(w.reserve(once, "1", 1)), store.Reply{Size: 1})
		w.wants(store.Nack(w.reserve(once, "1", 2)), store.Reply{Size: 1})
	}
}

// A stack that is deleted takes what is reserved of it along, and nothing of another one.
func TestADeletedStackHasNoLeases(t *testing.T) {
	w := newWorker(t)
	hash, size := w.s.Hash(), w.s.Bytes()
	all := []string{"a", "ab", "b"}
	leases := map[string]store.Ack{}
	for _, name := range all {
		w.do(store.Push{Stack: name, Values: values("1", "2", "3")})
		leases[name] = w.reserve(store.Reserve{Stack: name, LeaseMs: 10}, "3", 1)
		w.do(store.Nack(w.reserve(store.Reserve{Stack: name, LeaseMs: 10}, "2", 1)))
	}
	w.wants(store.DeleteStack{Stack: "a"}, store.Reply{})
	w.wants(leases["a"], store.Reply{Code: store.NoSuchStack})
	w.do(store.Push{Stack: "a", Values: values("1", "2")})
	w.wants(leases["a"], store.Reply{Code: store.LeaseLost})
	w.reserve(store.Reserve{Stack: "a", LeaseMs: 10}, "2", 1)
	w.has("ab", "2 1", 1)
	for _, name := range all {
		w.wants(store.DeleteStack{Stack: name}, store.Reply{})
	}
	if w.s.Hash() != hash || w.s.Bytes() != size || w.s.Due() != 0 {
		t.Errorf("%d bytes are left, and %d is due", w.s.Bytes()-size, w.s.Due())
	}
}

// A transaction can hand an item over: it is acknowledged, and what came of it is pushed, or
// neither. It reserves one item of a stack at most, since a lease is known by its op.
func TestLeasesInTransactions(t *testing.T) {
	w := newWorker(t)
	w.do(store.Push{Stack: "q", Values: values("1", "2")})
	two := w.reserve(store.Reserve{Stack: "q", LeaseMs: 10}, "2", 1)
	next := store.Push{Stack: "next", Values: values("done")}
	over := store.Txn{Then: []store.Step{doing(next), doing(two)}}
	if r := w.do(over); r.Code != store.OK {
		t.Fatalf("it is answered %+v", r)
	}
	if r := w.do(over); r.Code != store.LeaseLost || r.Txn.Failed != 2 {
		t.Fatalf("once more it is answered %+v", r)
	}
	w.has("next", "done", 0)
	reserve := doing(store.Reserve{Stack: "q", LeaseMs: 10})
	other := doing(store.Reserve{Stack: "next", LeaseMs: 10})
	if r := w.do(store.Txn{Then: []store.Step{reserve, other, reserve}}); r.Code != store.BadRequest {
		t.Fatalf("two of one stack: %+v", r)
	}
	if r := w.do(store.Txn{Then: []store.Step{reserve, other}}); r.Code != store.OK {
		t.Fatalf("one of each of two: %+v", r)
	}
	w.has("next", "", 1)
}

// TestSucceedReturnsItems: in a restored cluster, reserved items are back in their places, also one
// that has had its last delivery, and their leases are over.
func TestSucceedReturnsItems(t *testing.T) {
	w := newWorker(t)
	w.do(store.Push{Stack: "s", Values: values("a", "b", "c")})
	ack := w.reserve(store.Reserve{Stack: "s", LeaseMs: 1000, MaxDeliveries: 1}, "c", 1)
	w.reserve(store.Reserve{Stack: "s", LeaseMs: 1000}, "b", 1)
	w.s.Succeed(&statemachine.Context{Op: 1 << 40, Version: 4})
	if w.has("s", "c b a", 0); w.do(ack).Code != store.LeaseLost || w.s.Due() != 0 {
		t.Error("a lease of the old cluster still holds")
	}
	if again := restored(t, w.s.Snapshot()); again.Hash() != w.s.Hash() {
		t.Error("a snapshot has another hash")
	}
}
