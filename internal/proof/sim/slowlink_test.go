package sim

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/replica"
)

// TestSlowLinkCatchUp: a transfer outlasts several snapshots and breaks, and the follower catches
// up all the same.
func TestSlowLinkCatchUp(t *testing.T) {
	for _, engine := range []replica.EngineKind{replica.Native, etcdEngine} {
		w := scripted(1, 3)
		w.Options.Engine = engine
		w.plan.trials, w.plan.slowLinks = true, true
		w.plan.snapEntries, w.plan.raft.TrailingBytes, w.plan.weighed = 3, 0, false
		mustHold(t, w, engine.Name)
		if w.reached[markSlowCatchUp] == 0 || w.reached[markShipBroke] == 0 {
			t.Errorf("%s: %d followers caught up, and %d transfers broke", engine.Name,
				w.reached[markSlowCatchUp], w.reached[markShipBroke])
		}
	}
}
