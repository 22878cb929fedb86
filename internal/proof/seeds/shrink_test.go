package seeds

import (
	"iter"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/proof/sim"
	"github.com/drystone-store/drystone/internal/proof/workload/storeload"
	"github.com/drystone-store/drystone/raft"
)

// forgetful is an engine with a bug: a core that starts again has lost the last entry of its log.
var forgetful = replica.EngineKind{
	Name: replica.Native.Name,
	New: func(c raft.Config, d raft.Restored) replica.Engine {
		if n := len(d.Entries); n > 3 {
			d.Entries = d.Entries[:n-1]
		}
		return raft.New(c, d)
	},
}

// failing are runs that fail with the bug, and not at once: then there is little to leave out.
func failing(t *testing.T) iter.Seq[sim.Report] {
	return func(yield func(sim.Report) bool) {
		for seed := uint64(1); seed <= 100; seed++ {
			r := sim.Run(sim.Options{
				Seed: seed, Nodes: 3, Duration: 8 * time.Second, Engine: forgetful, Store: storeload.New,
			})
			if !r.OK() && r.Faults >= 10 && !yield(r) {
				return
			}
		}
		t.Fatal("the bug is hardly ever found")
	}
}

// TestShrink: of failing seeds is left what the failure needs, and what is left breaks the same
// property once more. Some need all that happened, down to the order of the draws: it goes on until
// one has lost most of its faults.
func TestShrink(t *testing.T) {
	tried := 0
	for failed := range failing(t) {
		s := Shrink(failed, time.Hour, 60, nil)
		t.Logf("%v\n%s\n%d to %d lines in %d tries\n%v", &failed, s.Report.Replay(), s.LinesBefore,
			s.LinesAfter, s.Tries, &s.Report)
		if s.Report.Property != failed.Property {
			t.Errorf("%s became %s", failed.Property, s.Report.Property)
		}
		again := sim.Run(s.Report.Options)
		if again.Property != failed.Property || again.Digest != s.Report.Digest {
			t.Errorf("replayed: %v", &again)
		}
		if s.LinesAfter > s.LinesBefore { // it may have more faults, for it may be another story
			t.Errorf("%d of %d lines are left", s.LinesAfter, s.LinesBefore)
		}
		tried++
		if s.Report.Faults*2 < failed.Faults && s.LinesAfter*4 < s.LinesBefore*3 {
			return
		}
		if tried == 12 {
			t.Fatal("none of them lost most of its faults and a quarter of its lines")
		}
	}
}

// TestShrinkStops: without time or tries nothing is tried.
func TestShrinkStops(t *testing.T) {
	for failed := range failing(t) {
		for _, s := range []Shrunk{
			Shrink(failed, 0, 100, nil), Shrink(failed, time.Minute, 0, nil),
		} {
			if s.Tries != 0 || s.Smaller() || s.Report.Digest != failed.Digest {
				t.Errorf("%+v", s)
			}
		}
		return
	}
}
