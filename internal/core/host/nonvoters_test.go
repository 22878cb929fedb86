package host

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

// withNonVoter returns the configuration of the voter 1 and the non-voter 2.
func withNonVoter() raft.Members {
	roster := members.Roster{
		{Node: 1, Incarnation: strings.Repeat("a", 32)},
		{Node: 2, Incarnation: strings.Repeat("b", 32), NonVoter: true},
	}
	return raft.Members{
		Voters: []raft.NodeID{1}, Learners: []raft.NodeID{2}, Directory: roster.Encode(nil),
	}
}

func TestLogIsRetainedOnlyForAHealthyNonVoter(t *testing.T) {
	two := []raft.NodeID{2}
	for name, c := range map[string]struct {
		quietTicks int
		problems   health.NonVoterProblems
	}{
		"healthy": {}, "silent": {quietTicks: 31},
		"full": {problems: health.NonVoterProblems{Full: two}},
		"slow": {problems: health.NonVoterProblems{Slow: two}},
	} {
		h := &Host{catchingUp: two, nonVoters: c.problems}
		h.config.Clock = members.Clock{Election: 300, Quiet: 30}
		h.setInForce(withNonVoter())
		h.trackCatchUps(&raft.Status{Progress: []raft.Progress{
			{ID: 2, State: raft.ProgressSnapshot, QuietTicks: c.quietTicks},
		}})
		if retains := len(h.catchingUp) > 0; retains != (name == "healthy") {
			t.Errorf("%s: the leader retains its log: %t", name, retains)
		}
	}
}
