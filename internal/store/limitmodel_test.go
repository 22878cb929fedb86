package store_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// modelLimits are valid. Most intervals between two of their tokens are not whole milliseconds.
var modelLimits = []keyspace.Limit{
	{}, {Concurrency: 1}, {Concurrency: 3},
	{Rate: 1, PerMs: 100}, {Rate: 3, PerMs: 1000}, {Rate: 10, PerMs: 3001}, {Rate: 39, PerMs: 9000},
	{Concurrency: 2, Rate: 7, PerMs: 1000}, {Concurrency: 4, Rate: 21, PerMs: 2},
	{Concurrency: keyspace.MaxLimit, Rate: keyspace.MaxLimit, PerMs: keyspace.MaxPerMs},
}

// drawSetLimit draws a change of a stack's limit, which often keeps the rate.
func (r *queueRun) drawSetLimit(name string) native.Command {
	limit := oneOf(r.Rand, modelLimits...)
	if stack := r.m.Stack(r.ctx.Index, name); stack != nil && r.IntN(3) == 0 {
		limit.Rate = stack.Limit.Rate
		limit.PerMs = stack.Limit.PerMs
	}
	return native.SetLimit{Stack: name, Limit: limit}
}

// drawElapsedMs draws the time until the next entry. That often comes when the next timer is due,
// or a millisecond earlier.
func (r *queueRun) drawElapsedMs() uint64 {
	if due := r.m.Due(); due > r.ctx.LogTime && r.IntN(8) == 0 {
		return due - r.ctx.LogTime - r.Uint64N(2)
	}
	return oneOf[uint64](r.Rand, 0, 0, 1, 30)
}

// TestLimitsFollowTheModel is TestQueuesFollowTheModel with limits, from an upgrade on that finds
// open leases. The store refills its buckets lazily, and the model derives them from the log time.
func TestLimitsFollowTheModel(t *testing.T) {
	slow.Long(t)
	eachModelRun(t, func(run modelRun) {
		r := &queueRun{modelRun: run, leases: []uint64{1}, hasLimits: true}
		r.ctx.Version = api.LimitsSince - 1
		for i := range 800 {
			if i == 40 {
				r.ctx.Version = api.LimitsSince
			}
			r.checkOffers(func() { r.begin(r.drawElapsedMs(), false) })
			r.checkOffers(func() { r.apply(r.drawWrite()) })
			r.recordLeases()
			if got, want := r.Due(), r.m.Due(); got != want {
				r.t.Fatalf("after entry %d the next timer is at %d, want %d", r.ctx.Index, got, want)
			}
			name := oneOf(r.Rand, modelStacks[:3]...)
			r.checkWaits(name)
			r.compare(native.GetStack{Stack: name})
			r.compare(native.ListQueues{})
		}
	})
}
