package members

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// KnownToAll returns the highest cluster version that every member knows, learners included. told
// returns what a member said when it was last met, or 0 if it is not connected: it may come back
// with an older program.
func KnownToAll(c *Configuration, told func(Entry) uint64) uint64 {
	common := uint64(api.ClusterVersion)
	for _, id := range c.All() {
		held, _ := c.Roster.Holder(uint64(id))
		common = min(common, told(held))
	}
	return common
}

// Current adds to the plan for a request that a joiner must be able to read the log, and that a
// replacement must name the directory that it removes. version returns the cluster's version when
// the plan is carried out.
func Current(plan Plan, q api.AdminRequest, version func() uint64) Plan {
	return func(s raft.Status, r Roster) (raft.Members, *Refusal) {
		if needs := version(); q.Op == api.AdminJoin && q.Knows < needs {
			verdict := Refuse(api.CodeMemberUnreachable, "%s", outdated(q.Node, q.Knows, needs))
			verdict.Passing = true // of a leader that has yet to learn the version
			return raft.Members{}, verdict
		}
		// Only release 0.1, of version 1, leaves out a directory that it knows.
		_, held := r.Holder(q.Node)
		if q.Op == api.AdminReplace && q.Incarnation == "" && held && IsMember(s.Members, q.Node) &&
			version() > 1 {
			return raft.Members{}, Refuse(api.CodeMemberExists, "node %d has joined since the "+
				"replacement was requested, and stays: request it again only if this data directory is "+
				"lost too", q.Node)
		}
		return plan(s, r)
	}
}

// Storable adds to a plan that its roster must not need a later cluster version than the leader has
// applied. The version of Current would not do: a new leader assumes the highest.
func Storable(plan Plan, applied func() uint64) Plan {
	return func(s raft.Status, r Roster) (raft.Members, *Refusal) {
		to, verdict := plan(s, r)
		if applied() < api.NonVotersSince && RosterOf(to).format() > r.format() {
			return raft.Members{}, TooEarly(applied())
		}
		return to, verdict
	}
}

// TooEarly refuses a name or a non-voter in a cluster whose version has neither.
func TooEarly(version uint64) *Refusal {
	return Refuse(api.CodeNeedsUpgrade, "non-voters and names of members need cluster version %d, "+
		"but this cluster is at version %d: upgrade all nodes, and run them without --hold-upgrades",
		api.NonVotersSince, max(1, version))
}
