package check

import (
	"slices"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// delay pushes values to an empty stack with a delay of a second. Their IDs count from first.
func (t *tale) delay(first uint64, values ...string) *history.Op {
	var r history.Result
	for i := range values {
		r.IDs = append(r.IDs, first+uint64(i))
	}
	return t.ask(history.Push, history.Args{Values: values, DelayMs: 1000}, r)
}

func (t *tale) cancel(id uint64, cancelled bool) {
	t.ask(history.Cancel, history.Args{ID: id}, history.Result{Cancelled: cancelled})
}

func (t *tale) batch(items ...history.Item) {
	t.ask(history.ReserveMany, history.Args{Stacks: []string{"u", "s"}, Count: 2, LeaseMs: 500},
		history.Result{Items: items})
}

func firstLease(stack, value string, lease uint64) history.Item {
	return history.Item{Stack: stack, Value: value, Lease: lease, Deliveries: 1}
}

// either returns the detail of the correct history, or that of the wrong one.
func either[T any](correct bool, good, bad T) T {
	if correct {
		return good
	}
	return bad
}

// TestJobs checks pairs of histories that differ in one detail: one is correct, and the other
// violates a property.
func TestJobs(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name, property string
		tell           func(t *tale, ok bool)
	}{
		{"early delivery", Linearizable, func(t *tale, ok bool) {
			t.delay(5, "a")
			t.pass(either(ok, 1000*ms, 980*ms))
			t.pop(0, "a")
		}},
		{"early by the wall clock", Linearizable, func(t *tale, ok bool) {
			t.delay(5, "a").Args = history.Args{Stack: "s", Values: []string{"a"}, At: jobsMinuteLater}
			t.pass(either(ok, 59*time.Second, 58*time.Second))
			t.pop(0, "a")
		}},
		{"paused", Linearizable, func(t *tale, ok bool) {
			t.push("a", 1)
			t.ask(either(ok, history.Resume, history.Pause), history.Args{}, history.Result{Size: 1})
			t.batch(firstLease("s", "a", 7))
		}},
		{"job ID", Linearizable, func(t *tale, ok bool) {
			t.delay(5, "a")
			t.pass(time.Second)
			item := firstLease("s", "a", 7)
			item.Job = either[uint64](ok, 5, 7)
			t.batch(item)
		}},
		{"error", Linearizable, func(t *tale, ok bool) {
			t.push("a", 1)
			t.batch(firstLease("s", "a", 7))
			t.ask(history.Nack, history.Args{Lease: 7, DelayMs: 900, Error: "e"}, history.Result{})
			t.ask(history.Delayed, history.Args{}, history.Result{Items: []history.Item{
				{ID: 7, Job: 7, Value: "a", Deliveries: 1, Error: either(ok, "e", "")},
			}})
		}},
		{"time ignored", Linearizable, func(t *tale, ok bool) {
			t.push("a", 1).Args.At = either(ok, jobsBegan, jobsMinuteLater)
		}},
		{"order of one push", Linearizable, func(t *tale, ok bool) {
			t.delay(5, "a", "b")
			t.pass(time.Second)
			t.top(either(ok, "b", "a"), 2)
		}},
		{"lost while delayed", Once, func(t *tale, ok bool) {
			t.delay(5, "a")
			t.describe(0, 0).Result.Delayed = either(ok, 1, 0)
			t.items()
		}},
		{"delivered after its cancel", Once, func(t *tale, ok bool) {
			t.delay(5, "a")
			t.pass(time.Second)
			t.cancel(5, !ok)
			t.items("a")
		}},
		{"ID that only a list shows", Linearizable, func(t *tale, ok bool) {
			unknown(t.delay(5, "a"))
			t.ask(history.Delayed, history.Args{},
				history.Result{Items: []history.Item{{ID: 9, Value: "a"}}})
			t.cancel(either[uint64](ok, 9, 5), true)
		}},
		{"nack with a delay", Linearizable, func(t *tale, ok bool) {
			t.push("a", 1)
			t.reserve("a", 7, 1)
			t.ask(history.Nack, history.Args{Lease: 7, DelayMs: 300}, history.Result{})
			t.pass(either(ok, 300*ms, 280*ms))
			t.reserve("a", 12, 2)
		}},
		{"uncounted nack", Linearizable, func(t *tale, ok bool) {
			t.push("a", 1)
			t.reserve("a", 7, 1).Args.BackoffMs = 1000
			t.ask(history.Nack, history.Args{Lease: 7, Uncounted: true}, history.Result{Size: 1})
			t.reserve("a", 12, either(ok, 1, 2))
		}},
		{"backoff doubles", Linearizable, func(t *tale, ok bool) {
			t.push("a", 1)
			t.reserve("a", 7, 1).Args.BackoffMs = 2000
			t.ask(history.Nack, history.Args{Lease: 7}, history.Result{})
			t.pass(time.Second)
			t.reserve("a", 12, 2).Args.BackoffMs = 2000
			t.pass(either(ok, 2500*ms, 2480*ms)) // the lease, and half of twice the backoff
			t.reserve("a", 17, 3)
		}},
		{"priority", Linearizable, func(t *tale, ok bool) {
			t.push("a", 1)
			t.push("b", 2)
			t.push("c", 1).Args.Stack = "u"
			t.batch(either(ok, []history.Item{firstLease("u", "c", 7), firstLease("s", "a", 8)},
				[]history.Item{firstLease("s", "a", 7), firstLease("s", "b", 8)})...)
			t.ack(8, either(ok, 1, 0))
		}},
		{"lease IDs rise", Monotone, func(t *tale, ok bool) {
			t.push("a", 1)
			t.push("b", 2)
			t.reserve("b", 7, 1)
			t.batch(firstLease("s", "a", either[uint64](ok, 8, 6)))
		}},
	} {
		for _, ok := range []bool{true, false} {
			var s tale
			s.h.Header = history.Header{ClusterVersion: 6, Began: jobsBegan}
			c.tell(&s, ok)
			r := All(&s.h, limit)
			found := slices.ContainsFunc(r.Problems, func(p Problem) bool {
				return p.Property == c.property
			})
			if r.OK() != ok || found == ok {
				t.Errorf("%s, correct %v: %v", c.name, ok, r.Problems)
			}
		}
	}
}

const jobsBegan, jobsMinuteLater = "2030-01-01T00:00:00Z", "2030-01-01T00:01:00Z"
