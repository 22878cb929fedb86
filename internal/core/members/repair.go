package members

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// repairPlan returns the plan for a damaged node's request to be replaced. It is the plan of
// `member replace`, with stricter conditions, because no operator has looked at the cluster.
//
// The request succeeds only if the named incarnation has been removed and its ID is vacant. The
// node may then discard its files.
func repairPlan(q api.AdminRequest, quiet int) Plan {
	return func(s raft.Status, r Roster) (raft.Members, *Refusal) {
		_, listed := r.Find(q.Node, q.Incarnation)
		held, _ := r.Holder(q.Node)
		member := IsMember(s.Members, q.Node)
		switch {
		case !listed:
			return raft.Members{}, Refuse(api.CodeNoSuchMember, "the leader, node %d, has no record "+
				"of this data directory", s.ID)
		case held.Incarnation != q.Incarnation:
			return raft.Members{}, Refuse(api.CodeNumberUsed, "node %d has had another data directory "+
				"since this one", q.Node)
		case !member && !r.Vacant(q.Node):
			return raft.Members{}, Refuse(api.CodeNumberUsed, "node %d was removed from the cluster",
				q.Node)
		case !member:
			return raft.Members{}, nil
		case responds(s, raft.NodeID(q.Node), quiet):
			// It may only have restarted quickly, or this leader is new: wait for an election timeout.
			verdict := stillConnected(s, q.Node)
			verdict.Passing = true
			return raft.Members{}, verdict
		}
		// A leader that has not yet noticed the loss of its quorum must not begin the change.
		up := slices.DeleteFunc(slices.Clone(s.Members.Voters), func(id raft.NodeID) bool {
			return !responds(s, id, quiet)
		})
		if 2*len(up) <= len(s.Members.Voters) {
			return raft.Members{}, Refuse(api.CodeUnsafeChange, "only %d of %d voters respond to the "+
				"leader", len(up), len(s.Members.Voters))
		}
		return dismissed(s, r, q.Node, true, quiet)
	}
}

// UnlessConnected adds to the plan for a repair that the leader has no connection to the member. A
// connected member is not damaged: the request is late, or comes from a copy of its directory.
// The leader must be connected to a majority, or the change could never be committed or undone.
func UnlessConnected(
	plan Plan, q api.AdminRequest, quiet int, connected func(raft.NodeID) bool,
) Plan {
	return func(s raft.Status, r Roster) (raft.Members, *Refusal) {
		to, verdict := plan(s, r)
		id := raft.NodeID(q.Node)
		held, _ := r.Holder(q.Node)
		proceeds := held.Incarnation == q.Incarnation && IsMember(s.Members, q.Node)
		if q.Op == api.AdminRepair && proceeds && (id == s.ID || connected(id)) {
			return raft.Members{}, stillConnected(s, q.Node)
		}
		// Of two nodes that have failed together, one counts as responding for a tick longer.
		up := slices.DeleteFunc(slices.Clone(s.Members.Voters), func(voter raft.NodeID) bool {
			return voter != s.ID && !connected(voter)
		})
		if q.Op == api.AdminRepair && proceeds && !responds(s, id, quiet) &&
			2*len(up) <= len(s.Members.Voters) {
			return raft.Members{}, Refuse(api.CodeUnsafeChange, "only %d of %d voters are connected to "+
				"the leader", len(up), len(s.Members.Voters))
		}
		return to, verdict
	}
}

// responds reports whether a member is the leader, or has answered it within quiet ticks.
func responds(s raft.Status, id raft.NodeID, quiet int) bool {
	return id == s.ID || slices.ContainsFunc(s.Progress, func(p raft.Progress) bool {
		return p.ID == id && p.QuietTicks <= quiet
	})
}

func stillConnected(s raft.Status, node uint64) *Refusal {
	return Refuse(api.CodeMemberExists, "the leader, node %d, is still in contact with a healthy "+
		"node %d; if this directory is a copy, stop this process", s.ID, node)
}
