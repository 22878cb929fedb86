package sim

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/proof/workload"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

var (
	groupSeeds     = flag.Int("groups.seeds", 9, "TestJobGroupSeeds runs so many seeds with groups")
	firstGroupSeed = flag.Uint64("groups.first", 1, "TestJobGroupSeeds begins at this seed")
)

// TestJobGroupSeeds runs short seeds until enough of them have pushed jobs with groups, and a third
// as many have done so after an upgrade from the last release.
func TestJobGroupSeeds(t *testing.T) {
	var s Summary
	began := time.Now()
	met := func(m workload.Mark) int { return s.met[string(m)].seeds }
	lacksUpgrade := func() bool {
		return 3*met(workload.JobGroupsUpgraded) < met(workload.PushedInGroup)
	}
	for seed := *firstGroupSeed; met(workload.PushedInGroup) < *groupSeeds || lacksUpgrade(); seed++ {
		if !hasJobGroups(seed) || beginsWithLastRelease(seed) != lacksUpgrade() {
			continue
		}
		w := newWorld(Options{Seed: seed, Duration: 20 * time.Second, MinOps: 600}.onStore())
		if lacksUpgrade() && !slices.ContainsFunc(w.hosts, (*server).hasOldRelease) {
			continue
		}
		w.plan.trials = false // they follow the clients' work, and would take most of the time
		r := w.report()
		if !r.OK() {
			t.Fatalf("%v\n%s\nreplay, with trials: %s", &r, r.Detail, r.Replay())
		}
		s.Add(&r)
		if s.Runs > 2**groupSeeds+10 {
			t.Fatalf("too few seeds use groups:\n%v", &s)
		}
	}
	s.Took = time.Since(began)
	t.Log(&s)
}

// TestJobGroupNotices lets the model break each property of groups, as it would if it shared a bug
// with the store.
func TestJobGroupNotices(t *testing.T) {
	w, _, _ := ended(t)
	w.plan.jobGroups = true
	w.truth.Version = api.JobGroupsSince
	apply := func(commands ...native.Command) {
		for _, c := range commands {
			w.truth.Op += 10
			modelOf(w).Apply(w.truth.Context(), native.EncodeCommand(nil, c))
		}
		w.truth.checkJobGroups()
	}
	reserve := native.Reserve{Stack: "q", LeaseMs: 1000}
	// newStack returns a stack with one job of a group, and two parked jobs.
	newStack := func(concurrency uint64) *model.Stack {
		group := keyspace.JobGroup{Name: "g", Concurrency: concurrency}
		apply(native.DeleteStack{Stack: "q"},
			native.Push{Stack: "q", Values: make([][]byte, 3), Group: group})
		return modelOf(w).Stack(w.truth.Index, "q")
	}
	forceTurn := func() {
		k := modelOf(w).Stack(w.truth.Index, "q")
		k.Items = k.Parked[:1]
		k.Parked = k.Parked[1:]
	}

	slices.Reverse(newStack(0).Parked)
	apply(reserve)
	breaks(t, groupOrder, func() { apply(reserve) })

	newStack(1)
	apply(reserve)
	forceTurn()
	breaks(t, groupBound, func() { apply(reserve) })

	newStack(1)
	apply(reserve)
	apply(native.Nack{Stack: "q", Lease: w.truth.Context().Op, DelayMs: 1000})
	forceTurn()
	breaks(t, groupOrder, func() { apply(reserve) })

	w.truth.Version = api.CancelFromBackSince
	k := newStack(1)
	k.LastCancel = &model.GroupCancel{Before: k.Parked, After: k.Parked[1:]}
	k.Parked = slices.Clone(k.Parked[1:])
	apply(reserve)
	apply(native.Ack{Stack: "q", Lease: w.truth.Context().Op})
	breaks(t, groupOrder, func() { apply(reserve) })

	newStack(1).Items = nil
	breaks(t, groupTurn, func() { apply() })
}
