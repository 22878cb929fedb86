package host

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/raft"
)

// A learner is promoted only if it would be available as a voter (health.Tracker). The number of
// entries that it lacks does not show that, because a few entries may hold all the data.

// promotionWaitMs is how long a promotion waits for a learner to receive the entries that were
// committed when the promotion began. An available voter may lag as long.
const promotionWaitMs = 4000

// learnerWatch has what a leader needs to decide which learners would be available as voters.
type learnerWatch struct {
	term    raft.Term
	tracker health.Tracker
	current health.Availabilities // as of the last tick
	full    []raft.NodeID         // likewise; see tooFullToVote
}

// FullLearners returns the learners that lack the space to become voters, as of the last tick. The
// caller may keep the result.
func (h *Host) FullLearners() []raft.NodeID { return h.learners.full }

// observeLearners brings the availability of the learners up to date.
func (h *Host) observeLearners(s *raft.Status) {
	w := &h.learners
	isWatching := s.Role == raft.Leader && len(s.Members.Learners) > 0
	if !isWatching || w.term != s.Hard.CurrentTerm {
		*w = learnerWatch{term: s.Hard.CurrentTerm}
	}
	if !isWatching {
		return
	}
	w.full = h.tooFullToVote(s)
	var learners []health.Voter
	for _, p := range s.Progress {
		if !s.Members.IsVoter(p.ID) {
			learner := h.describeFollower(p, h.fullForPromotion(s))
			learner.IsReplaying = false // members.Promoter waits for the learner's report
			learners = append(learners, learner)
		}
	}
	w.current = w.tracker.Observe(h.now, s.Commit, learners)
}

// wouldBeAvailable reports whether a learner would be available as a voter, as of the last tick.
func (h *Host) wouldBeAvailable(id raft.NodeID) bool {
	return h.learners.current[id] == api.VoterAvailable
}

// tooFullToVote returns the learners that lack the space to become voters.
func (h *Host) tooFullToVote(s *raft.Status) (full []raft.NodeID) {
	for _, id := range s.Members.Learners {
		if h.replica.PeerSpace(id) >= h.fullForPromotion(s) {
			full = append(full, id)
		}
	}
	return full
}

// fullForPromotion returns the level of api.Space from which a learner is too full to become a
// voter. Normally it must have space for writes. If the voters refuse writes themselves, it needs
// space only for log entries, so that full nodes can be replaced. It needs none if the majority
// does not grow either, as from two voters to three.
func (h *Host) fullForPromotion(s *raft.Status) api.Space {
	takesWrites := func(id raft.NodeID) bool { return h.replica.PeerSpace(id) < api.SpaceLow }
	switch {
	case s.Members.Quorum(takesWrites):
		return api.SpaceLow
	case len(s.Members.Voters)%2 == 1:
		return api.SpaceNone
	}
	return api.SpaceNone + 1
}
