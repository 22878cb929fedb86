package sim

import (
	"testing"
	"time"
)

// TestIdleNodesSkipTicks: a cluster whose nodes skip ticks keeps all properties.
func TestIdleNodesSkipTicks(t *testing.T) {
	var skipped, paused uint64
	for seed := range uint64(8) { // not every seed pauses a node while it sleeps
		w := scripted(seed+1, 3)
		w.plan.skipsTicks = true
		w.plan.every[faultPause] = second / 2
		w.plan.thinkMean = 2 * second
		w.Options.Duration = 10 * time.Second
		mustHold(t, w, "skipping ticks")
		skipped += w.reached[markSkippedTicks]
		paused += w.reached[markPausedAsleep]
	}
	if skipped == 0 || paused == 0 {
		t.Errorf("nodes skipped ticks %d times, and %d ticks in a pause", skipped, paused)
	}
}
