package sim

import (
	"flag"
	"testing"
	"time"
)

var (
	earlySeeds     = flag.Int("early.seeds", 12, "TestEarlyReserveSeeds runs so many seeds that reach it")
	firstEarlySeed = flag.Uint64("early.first", 1, "TestEarlyReserveSeeds begins at this seed")
)

// briefFaults are the faults after which a cluster soon serves again. With the others, a short run
// would have few requests.
const briefFaults = "kill,pause,isolate,clog,reset,transfer,full,stall"

// TestEarlyReserveSeeds runs short seeds with idle workers until enough of them have made an early
// attempt.
func TestEarlyReserveSeeds(t *testing.T) {
	var s Summary
	began := time.Now()
	for seed := *firstEarlySeed; s.met[markNames[markEarly]].seeds < *earlySeeds; seed++ {
		if !hasIdleWorkers(seed) {
			continue
		}
		o := Options{Seed: seed, Duration: 8 * time.Second, MinOps: 100, Only: briefFaults}
		w := newWorld(o.onStore())
		if !w.plan.idleWorkers {
			continue
		}
		w.plan.trials = false // they follow the clients' work, and would take most of the time
		r := w.report()
		if !r.OK() {
			t.Fatalf("%v\n%s\nreplay, with trials: %s", &r, r.Detail, r.Replay())
		}
		s.Add(&r)
		if s.Runs > 3**earlySeeds+10 {
			t.Fatalf("too few seeds make an early attempt:\n%v", &s)
		}
	}
	s.Took = time.Since(began)
	t.Log(&s)
}
