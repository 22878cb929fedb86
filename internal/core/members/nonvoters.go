package members

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// A non-voter is a read replica. To Raft it is a learner like any other. Its entry in the roster
// keeps the leader from promoting it, so the role follows from the log, and not from a flag.

// IsNonVoter reports whether the directory that has a node ID is a non-voter's.
func (r Roster) IsNonVoter(id raft.NodeID) bool {
	held, _ := r.Holder(uint64(id))
	return held.NonVoter
}

// promote returns a roster in which a member is not a non-voter.
func (r Roster) promote(node uint64) Roster {
	return r.Update(node, func(e *Entry) {
		e.Promoted = e.Promoted || e.NonVoter
		e.NonVoter = false
		e.Confirmed = false
	})
}

// NotPromoted refuses to promote a learner that is behind. cause continues "node N".
func NotPromoted(r Roster, id raft.NodeID, cause string) *Refusal {
	next := "it is promoted to voter automatically once it has caught up"
	if r.IsNonVoter(id) {
		next = "it stays a non-voter. Promote it again once it has caught up"
	}
	return Refuse(api.CodeLearnerBehind, "node %d %s: %s", id, cause, next)
}
