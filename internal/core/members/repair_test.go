package members

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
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
		connected := func(id raft.NodeID) bool { return c.connected || uint64(id) != c.node }
		to, verdict := UnlessConnected(plan, q, quiet, connected)(s, roster)
		if code(verdict) != c.want || (len(to.Voters) > 0) != c.changes ||
			c.changes && (IsMember(to, c.node) || !RosterOf(to).Vacant(c.node)) {
			t.Errorf("%s: %v, %+v", name, to, verdict)
		}
	}
}

// Nodes 2 and 3 have failed together, and node 3 still counts as responding.
func TestRepairNeedsConnectedMajority(t *testing.T) {
	s := raft.Status{ID: 1, Members: raft.Members{Voters: []raft.NodeID{1, 2, 3}}}
	without2 := func(raft.Status, Roster) (raft.Members, *Refusal) {
		return raft.Members{Voters: []raft.NodeID{1, 3}}, nil
	}
	for connected, want := range map[raft.NodeID]bool{0: false, 3: true} {
		_, verdict := UnlessConnected(without2, api.AdminRequest{Op: api.AdminRepair, Node: 2}, 30,
			func(id raft.NodeID) bool { return id == connected })(s, nil)
		if (verdict == nil) != want {
			t.Errorf("with a connection to node %d, the verdict is %v", connected, verdict)
		}
	}
}
