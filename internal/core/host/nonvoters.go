package host

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/raft"
)

// NonVoterProblems returns the non-voters that did not keep up, as of the last tick. The caller may
// keep the result.
func (h *Host) NonVoterProblems() health.NonVoterProblems { return h.nonVoters }

func (h *Host) checkNonVoters(s *raft.Status) {
	var found health.NonVoterProblems
	for _, p := range s.Progress {
		switch {
		case !h.inForce.Roster.IsNonVoter(p.ID):
		case h.replica.PeerSpace(p.ID) >= api.SpaceLow:
			found.Full = append(found.Full, p.ID)
		case slices.Contains(h.replica.PeersBehind(), p.ID):
			found.Slow = append(found.Slow, p.ID)
		case p.State == raft.ProgressSnapshot:
			found.Copying = append(found.Copying, p.ID)
		}
	}
	h.nonVoters = found
}

// isStuckNonVoter reports whether a follower is a non-voter that is silent, full or slow. The
// leader does not delay log compaction for such a follower. It does delay it for a healthy
// non-voter, which needs the log to catch up while writes go on.
func (h *Host) isStuckNonVoter(p raft.Progress) bool {
	return h.inForce.Roster.IsNonVoter(p.ID) && (p.QuietTicks > h.config.Clock.Quiet ||
		slices.Contains(h.nonVoters.Full, p.ID) || slices.Contains(h.nonVoters.Slow, p.ID))
}
