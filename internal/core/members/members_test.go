package members

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

func who(c string) string { return strings.Repeat(c, 32) }

// TestFirstMembersAreAlikeEverywhere: nodes that met the same directories, in whatever order, begin
// their logs with the same bytes.
func TestFirstMembersAreAlikeEverywhere(t *testing.T) {
	one := storage.PeerIdentity{Node: 1, Incarnation: who("a")}
	two := storage.PeerIdentity{Node: 2, Incarnation: who("b")}
	a := storage.Identity{Node: 1}.Form([]storage.PeerIdentity{two, one})
	b := storage.Identity{Node: 2}.Form([]storage.PeerIdentity{one, two})
	m := First(a)
	if !m.Equal(First(b)) || m.String() != "{1 2}" {
		t.Fatalf("%v and %v", m, First(b))
	}
	if e, ok := RosterOf(m).Holder(2); !ok || e.Incarnation != who("b") || e.Peer != "" {
		t.Errorf("node 2 is %+v", e)
	}
}

// aLeader is what a leader of three voters and a learner knows; 3 is silent, and 4 far behind.
func aLeader() (raft.Status, Roster) {
	r := Roster{
		{Node: 1, Incarnation: who("a")}, {Node: 2, Incarnation: who("b")},
		{Node: 3, Incarnation: who("c")}, {Node: 4, Incarnation: who("d")},
		{Node: 5, Incarnation: who("e")},
	}
	return raft.Status{
		ID: 1, Role: raft.Leader, LastIndex: 1000,
		Members: raft.Members{
			Voters: []raft.NodeID{1, 2, 3}, Learners: []raft.NodeID{4}, Directory: r.Encode(nil),
		},
		Progress: []raft.Progress{
			{ID: 2, Match: 1000, State: raft.ProgressReplicate},
			{ID: 3, Match: 900, State: raft.ProgressReplicate, QuietTicks: 99},
			{ID: 4, Match: 10, State: raft.ProgressReplicate},
		},
	}, r
}

// Once an ID is given to another incarnation, the messages of the former one are dropped.
func TestSuperseded(t *testing.T) {
	r := Roster{
		{Node: 1, Incarnation: who("a")}, {Node: 2, Incarnation: who("b")},
		{Node: 2, Generation: 1, Incarnation: who("c")}, {Node: 3, Incarnation: who("d")},
	}
	f := &Configuration{raft.Members{Voters: []raft.NodeID{1}, Learners: []raft.NodeID{2}}, r}
	for _, c := range []struct {
		node      uint64
		directory string
		want      bool
	}{
		{1, "a", true}, {2, "b", false}, {2, "c", true}, {9, "e", true}, {1, "f", true},
		{3, "d", true}, {3, "e", true}, // removed: told so by the handshake
	} {
		if got := !f.Superseded(c.node, who(c.directory)); got != c.want {
			t.Errorf("node %d with %s: %v", c.node, c.directory, got)
		}
	}
}

// TestHandsOverFirst: a leader that is to go hands over, and nobody else does, nor for another's
// sake, nor while a change is under way.
func TestHandsOverFirst(t *testing.T) {
	leads, _ := aLeader()
	follows, joint, gone := leads, leads, leads
	follows.Role = raft.Follower
	joint.Members.Next = []raft.NodeID{2, 3}
	gone.Members.Voters = []raft.NodeID{2, 3}
	for name, c := range map[string]struct {
		status raft.Status
		op     api.AdminOp
		node   uint64
		want   bool
	}{
		"itself":             {leads, api.AdminRemove, 1, true},
		"itself, replaced":   {leads, api.AdminReplace, 1, true},
		"another":            {leads, api.AdminRemove, 2, false},
		"promoted":           {leads, api.AdminPromote, 1, false},
		"a follower":         {follows, api.AdminRemove, 1, false},
		"a change under way": {joint, api.AdminRemove, 1, false},
		"no member":          {gone, api.AdminRemove, 1, false},
	} {
		if got := HandsOverFirst(api.AdminRequest{Op: c.op, Node: c.node}, c.status); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// TestInvitations: every configuration lists all vacant IDs, so their count is bounded.
func TestInvitations(t *testing.T) {
	s := raft.Status{Members: raft.Members{Voters: []raft.NodeID{1}}}
	invite := func(node uint64) *Refusal {
		next, verdict := Decide(api.AdminRequest{Op: api.AdminAdd, Node: node}, &Facts{Raft: s})
		if verdict == nil {
			s.Members = *next
		}
		return verdict
	}
	for node := range uint64(maxVacant) {
		if verdict := invite(node + 2); verdict != nil {
			t.Fatalf("node %d: %+v", node+2, verdict)
		}
	}
	if invite(2) != nil || invite(1000) == nil {
		t.Error("one that waits already is refused, or one more is not")
	}
}
