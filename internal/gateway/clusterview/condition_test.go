package clusterview

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

func TestCauseOfStalledFollower(t *testing.T) {
	n := threeVoters()[2]
	n.Availability = api.VoterBehind
	setHealth(n, api.HealthDiskStalled, "a write has been stalled for 9s")
	const want = "node 3 is falling behind, because a write has been stalled for 9s"
	if got := formatCause(&n, Lagging); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
