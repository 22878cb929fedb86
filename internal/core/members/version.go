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

// Current adds to the plan for a request that a joiner must be able to read the log. version
// returns the cluster's version when the plan is carried out.
func Current(plan Plan, q api.AdminRequest, version func() uint64) Plan {
	return func(s raft.Status, r Roster) (raft.Members, *Refusal) {
		if needs := version(); q.Op == api.AdminJoin && q.Knows < needs {
			verdict := Refuse(api.CodeMemberUnreachable, "%s", outdated(q.Node, q.Knows, needs))
			verdict.Passing = true // of a leader that has yet to learn the version
			return raft.Members{}, verdict
		}
		return plan(s, r)
	}
}
