package store_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestOldestFollowsTheModel compares the age after each entry with the model, in which every item
// has its exact time. The stacks grow and drain in turn, through two upgrades, rollbacks and
// restores.
func TestOldestFollowsTheModel(t *testing.T) {
	slow.Long(t)
	eachModelRun(t, func(r modelRun) {
		for i := range 2000 {
			r.begin(r.Uint64N(1<<r.IntN(12+i/400*3)), i == 50)
			if i == 100 {
				r.ctx.Version = api.OldestSince
			}
			name, end := oneOf(r.Rand, "a", "a", "b", "a.dead"), keyspace.End(r.IntN(2))
			isDraining := i%400 >= 250
			switch n := r.IntN(10); {
			case n < 4 && isDraining:
				r.apply(overRedis(native.Pop{Stack: name, End: end, Count: 1 + r.Uint64N(4)}))
			case n < 1:
				batch := slices.Repeat(values(fmt.Sprint(i%50)), 1+r.IntN(4))
				r.apply(overRedis(native.Push{Stack: name, End: end, Values: batch}))
			case n < 8:
				r.apply(forVersion(r.ctx.Version, overHTTP(drawJobCommand(r.Rand, r.Store))))
			default:
				r.apply(overRedis(r.drawEdit(name, 2)))
			}
			if i >= 100 {
				r.checkOldest("a", "b", "a.dead")
			}
		}
	})
}

func (r modelRun) checkOldest(names ...string) {
	for _, name := range names {
		stack := r.m.Stack(r.ctx.Index, name)
		if stack.Size() == 0 {
			continue
		}
		var want uint64
		for _, item := range stack.Items {
			want = max(want, r.ctx.LogTime-item.Since)
		}
		query := native.ListQueues{ListStacks: native.ListStacks{Prefix: name}}
		wantAge(r.t, r.read(query), &r.ctx, want)
		r.compare(query)
	}
}

// A transaction stores the age in its reply, so cluster version 6 keeps the age of the two ends.
func TestOldestBehindARetry(t *testing.T) {
	s := newQueueStore(t)
	s.write(overHTTP(native.Push{Stack: "q", Values: values("retried", "old")}))
	s.pass(60_000)
	s.failJobs(1, native.Nack{Stack: "q"})
	wantAge(t, s.read(native.ListQueues{}), &s.ctx, 0)
	s.ctx.Version = api.OldestSince
	wantAge(t, s.read(native.ListQueues{}), &s.ctx, 60_000)
}

func TestOldestReturnedBeforeTheUpgradeWaitsFromIt(t *testing.T) {
	s := newJobStore(t)
	s.failJobs(1, native.Nack{Stack: "q"})
	s.pass(60_000)
	s.ctx.Version = api.OldestSince
	s.Traits().Raised(&s.ctx, api.JobsSince)
	s.pass(30_000)
	wantAge(t, s.read(native.ListQueues{}), &s.ctx, 30_000)
	s.request(native.Push{Stack: "q", Values: values("new")})
	wantAge(t, s.read(native.ListQueues{}), &s.ctx, 30_000)
}
