package sim

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/raft"
)

func triedWorld(engine replica.EngineKind) *world {
	w := scripted(1, 3)
	w.Options.Engine, w.plan.trials, w.plan.slowLinks = engine, true, false
	return w
}

func TestApplyTrialOnBothEngines(t *testing.T) {
	for _, engine := range []replica.EngineKind{replica.Native, etcdEngine} {
		w := triedWorld(engine)
		mustHold(t, w, engine.Name)
		for _, m := range []mark{markHungLeader, markHungPassed, markEquallySlow} {
			if w.reached[m] == 0 {
				t.Errorf("%s: the trial did not reach %q", engine.Name, markNames[m])
			}
		}
	}
}

// possessive is an engine that never transfers its leadership.
type possessive struct{ replica.Engine }

func (possessive) Transfer(raft.NodeID) error { return nil }

func TestApplyTrialFindsHungLeader(t *testing.T) {
	r := triedWorld(replica.EngineKind{
		Name: replica.Native.Name,
		New:  func(c raft.Config, d raft.Restored) replica.Engine { return possessive{raft.New(c, d)} },
	}).report()
	if r.Property != applyTimeout {
		t.Errorf("the run ends with %q: %s", r.Property, r.Detail)
	}
}

func TestHungApplierMustNotBeHealthy(t *testing.T) {
	w, _, follower := ended(t)
	follower.applier.step, follower.applier.since = 1, follower.ticks-applyTimeoutMs
	breaks(t, honestStatus, func() { w.check.says(follower) })
}
