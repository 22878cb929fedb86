package host

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/raft"
)

// voterWatch has what a leader needs to decide which voters are available (health.Tracker).
type voterWatch struct {
	answeredAt map[raft.NodeID]uint64     // ms; each peer's last reply on its current connection
	notices    map[raft.NodeID]stopNotice // the last stop call of each voter that is stopping

	// These fields belong to this node's current term as leader.
	term    raft.Term
	ledAt   uint64 // ms; when this node began to lead
	tracker health.Tracker
	current health.Availabilities // as of the last tick

	// isOutdated is set if an unavailable voter has answered since current was computed. current is
	// then recomputed at once, and not at the next tick. Otherwise an idle leader could still report
	// the voter as unavailable when the voter already reports itself ready.
	isOutdated bool
}

func newVoterWatch() voterWatch {
	return voterWatch{answeredAt: map[raft.NodeID]uint64{}, notices: map[raft.NodeID]stopNotice{}}
}

func (w *voterWatch) onReply(from raft.NodeID, now uint64) {
	w.answeredAt[from] = now
	if a, isVoter := w.current[from]; isVoter && a != api.VoterAvailable {
		w.isOutdated = true
	}
}

// onLost forgets a peer whose connection has broken. Another process may come back in its place.
func (w *voterWatch) onLost(id raft.NodeID) {
	delete(w.answeredAt, id)
	delete(w.notices, id)
}

// Availabilities returns the availability of the voters as of the last tick, or nil if this node
// does not lead. The caller may keep the result.
func (h *Host) Availabilities() health.Availabilities { return h.voters.current }

// observeVoters brings the availability of the voters up to date.
func (h *Host) observeVoters(s *raft.Status) {
	w := &h.voters
	w.isOutdated = false
	if s.Role != raft.Leader {
		w.current = nil
		return
	}
	if w.term != s.Hard.CurrentTerm {
		w.term = s.Hard.CurrentTerm
		w.ledAt = h.now
		w.tracker = health.Tracker{}
	}
	w.current = w.tracker.Observe(h.now, s.Commit, h.describeVoters(s, api.SpaceLow))
}

// fullFrom returns the level of api.Space from which a voter counts as full, and so as unavailable,
// when the member leaver is to stop or be removed. Normally the voter must have space for writes.
// If leaver is itself too full for writes, the voter only needs space for log entries, so that full
// nodes can be restarted or replaced one by one.
func (h *Host) fullFrom(leaver raft.NodeID) api.Space {
	if h.replica.PeerSpace(leaver) >= api.SpaceLow {
		return api.SpaceNone
	}
	return api.SpaceLow
}

// describeVoters returns what this leader knows of each voter.
func (h *Host) describeVoters(s *raft.Status, fullFrom api.Space) []health.Voter {
	voters := make([]health.Voter, 0, 1+len(s.Progress))
	if s.Members.IsVoter(s.ID) {
		voters = append(voters, health.Voter{
			ID: s.ID, Match: s.LastIndex, Follows: true, IsFull: h.space >= fullFrom,
			IsReplaying: h.replica.IsReplaying(), IsStopping: h.stop.step == stopDecided,
		})
	}
	for _, p := range s.Progress {
		if p.ID != s.ID && s.Members.IsVoter(p.ID) {
			voters = append(voters, h.describeFollower(p, fullFrom))
		}
	}
	return voters
}

func (h *Host) describeFollower(p raft.Progress, fullFrom api.Space) health.Voter {
	v := health.Voter{ID: p.ID, Match: p.Match}
	answeredAt, hasAnswered := h.voters.answeredAt[p.ID]
	isRecent := hasAnswered && h.now-answeredAt <= 2*h.config.Clock.Election
	v.Follows = isRecent && h.isConnected(p.ID) // a reply may arrive after the connection broke
	v.IsFull = h.replica.PeerSpace(p.ID) >= fullFrom
	v.IsReplaying = !h.replica.IsReporting(p.ID)
	v.IsStopping = h.noticeOf(p.ID) == stopDecided
	return v
}

// availableVoters returns the voters that count as available when the member leaver is to leave.
// isComplete is false if this node has led so briefly that a voter which is missing from the result
// may be available all the same.
func (h *Host) availableVoters(
	s *raft.Status, leaver raft.NodeID,
) (available []raft.NodeID, isComplete bool) {
	h.observeVoters(s)
	voters := h.voters.tracker.Observe(h.now, s.Commit, h.describeVoters(s, h.fullFrom(leaver)))
	for _, id := range s.Members.All() {
		if voters[id] == api.VoterAvailable {
			available = append(available, id)
		}
	}
	return available, h.now-h.voters.ledAt > 2*h.config.Clock.Election
}
