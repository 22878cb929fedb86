package sim

import (
	"flag"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/workload"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

var (
	limitSeeds     = flag.Int("limits.seeds", 2, "TestLimitSeeds runs so many seeds that set a limit")
	firstLimitSeed = flag.Uint64("limits.first", 1, "TestLimitSeeds begins at this seed")
)

// TestLimitSeeds runs short seeds with limits. Two in three may begin with the last release.
func TestLimitSeeds(t *testing.T) {
	var s Summary
	began := time.Now()
	wanted := *limitSeeds
	for seed := *firstLimitSeed; s.met[string(workload.LimitSet)].seeds < wanted; seed++ {
		if !hasLimits(seed) || beginsWithLastRelease(seed) != (s.Runs%3 > 0) {
			continue
		}
		w := newWorld(Options{Seed: seed, Duration: 6 * time.Second, MinOps: 200}.onStore())
		w.plan.trials = false // they follow the clients' work, and would take most of the time
		r := w.report()
		if !r.OK() {
			t.Fatalf("%v\n%s\nreplay, with trials: %s", &r, r.Detail, r.Replay())
		}
		s.Add(&r)
		if s.Runs > 2*wanted+10 {
			t.Fatalf("too few seeds set a limit:\n%v", &s)
		}
	}
	s.Took = time.Since(began)
	t.Log(&s)
}

// TestLimitNotices lets the model exceed each limit, as it would if it shared a bug with the store.
func TestLimitNotices(t *testing.T) {
	apply := func(w *world, commands ...native.Command) {
		for _, c := range commands {
			w.truth.Op++
			modelOf(w).Apply(w.truth.Context(), native.EncodeCommand(nil, c))
		}
		w.truth.checkLimits()
	}
	limit := native.SetLimit{Stack: "q", Limit: keyspace.Limit{Concurrency: 3, Rate: 1, PerMs: 100}}
	reserve := native.Reserve{Stack: "q", LeaseMs: 1000}
	w, _, _ := ended(t)
	w.plan.limits = true
	w.truth.Version = api.LimitsSince
	apply(w, limit, native.Push{Stack: "q", Values: make([][]byte, 9)}, reserve)
	w.truth.LogTime += 100 // the first delivery is just outside the period
	apply(w, reserve)

	w.truth.LogTime += 99
	modelOf(w).Stack(w.truth.Index, "q").FullAtTick = 0
	breaks(t, rateLimit, func() { apply(w, limit, reserve) })

	modelOf(w).Stack(w.truth.Index, "q").LastEvent.OpenLeases++
	breaks(t, concurrencyLimit, func() { apply(w) })
}
