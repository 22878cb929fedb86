package members

import (
	"testing"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/raft"
)

func TestRepairPlan(t *testing.T) {
	const quiet = 10
	roster := Roster{
		{Node: 1, Incarnation: who("a")}, {Node: 2, Incarnation: who("b")},
		{Node: 3, Incarnation: who("c")}, {Node: 3, Generation: 1, Incarnation: who("d")},
		{Node: 4, Incarnation: who("e")}, {Node: 5, Incarnation: who("f")},
		{Node: 6, Incarnation: who("0")}, {Node: 6, Generation: 1},
	}
	for name, c := range map[string]struct {
		node        uint64
		incarnation string
		twoIsDown   bool
		connected   bool
		want        api.Code
		changes     bool
	}{
		"a voter":             {node: 3, incarnation: "d", changes: true},
		"a learner":           {node: 4, incarnation: "e", changes: true},
		"already vacant":      {node: 6, incarnation: "0"},
		"an older directory":  {node: 3, incarnation: "c", want: api.CodeNumberUsed},
		"a removed node":      {node: 5, incarnation: "f", want: api.CodeNumberUsed},
		"an unknown one":      {node: 3, incarnation: "9", want: api.CodeNoSuchMember},
		"the leader":          {node: 1, incarnation: "a", want: api.CodeMemberExists},
		"it responds":         {node: 2, incarnation: "b", want: api.CodeMemberExists},
		"it is connected":     {node: 3, incarnation: "d", connected: true, want: api.CodeMemberExists},
		"there is no quorum":  {node: 3, incarnation: "d", twoIsDown: true, want: api.CodeUnsafeChange},
		"nor for the learner": {node: 4, incarnation: "e", twoIsDown: true, want: api.CodeUnsafeChange},
	} {
		s := raft.Status{
			ID: 1, Members: with([]raft.NodeID{1, 2, 3}, []raft.NodeID{4}, roster),
			Progress: []raft.Progress{{ID: 2, Match: 1}, {ID: 3, QuietTicks: 99}, {ID: 4, QuietTicks: 99}},
		}
		if c.twoIsDown {
			s.Progress[0].QuietTicks = 99
		}
		q := api.AdminRequest{Op: api.AdminRepair, Node: c.node, Incarnation: who(c.incarnation)}
		plan, _ := PlanFor(q, quiet)
		to, verdict := UnlessConnected(plan, q, func(raft.NodeID) bool { return c.connected })(s, roster)
		if code(verdict) != c.want || (len(to.Voters) > 0) != c.changes ||
			c.changes && (IsMember(to, c.node) || !RosterOf(to).Vacant(c.node)) {
			t.Errorf("%s: %v, %+v", name, to, verdict)
		}
	}
}
