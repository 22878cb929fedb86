package sim

import (
	"testing"
	"time"
)

// TestIdleNodesSkipTicks: a cluster whose nodes skip ticks keeps all properties.
func TestIdleNodesSkipTicks(t *testing.T) {
	w := scripted(1, 3)
	w.plan.skipsTicks = true
	w.plan.every[faultPause] = second / 2
	w.plan.thinkMean = 2 * second
	w.Options.Duration = 10 * time.Second
	mustHold(t, w, "skipping ticks")
	if w.reached[markSkippedTicks] == 0 || w.reached[markPausedAsleep] == 0 {
		t.Errorf("nodes skipped ticks %d times, and %d ticks in a pause", w.reached[markSkippedTicks],
			w.reached[markPausedAsleep])
	}
}
