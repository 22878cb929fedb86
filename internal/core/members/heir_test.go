package members

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// TestHeir is whom a leader that goes offers its office: the most complete of the voters that are
// there, and never the same one twice.
func TestHeir(t *testing.T) {
	s := raft.Status{
		ID: 1, Members: raft.Members{Voters: []raft.NodeID{1, 2, 3, 4}, Learners: []raft.NodeID{5}},
		Progress: []raft.Progress{
			{ID: 1, Match: 9}, {ID: 2, Match: 7}, {ID: 3, Match: 8}, {ID: 4, Match: 9, QuietTicks: 31},
			{ID: 5, Match: 9},
		},
	}
	for _, c := range []struct {
		passed []raft.NodeID
		want   raft.NodeID
	}{
		{nil, 3}, {[]raft.NodeID{3}, 2}, {[]raft.NodeID{3, 2}, 0},
	} {
		if got := Heir(s, 30, c.passed); got != c.want {
			t.Errorf("passed over %v: %d, want %d", c.passed, got, c.want)
		}
	}
}

// TestOnward: leadership that may have been handed over is not handed on once more in a later term,
// nor is it tried again to give it to who did not take it.
func TestOnward(t *testing.T) {
	s := &raft.Status{Leader: 3, Hard: raft.HardState{CurrentTerm: 7}}
	s.Members.Voters = []raft.NodeID{1, 2, 3}
	for _, c := range []struct {
		to    uint64
		begun raft.Term
		want  uint64
		code  api.Code
	}{
		{0, 0, 0, ""}, {0, 7, 0, ""}, {0, 6, 3, ""},
		{2, 0, 2, ""}, {2, 7, 2, ""}, {3, 6, 3, ""}, {2, 6, 2, api.CodeTransferFailed},
		{99, 0, 99, ""}, {99, 7, 99, ""}, {99, 6, 99, api.CodeNotVoter},
	} {
		q, refused := Onward(api.AdminRequest{Op: api.AdminTransfer, Node: c.to}, c.begun, s)
		if q.Node != c.want || (refused == nil) != (c.code == "") ||
			refused != nil && refused.Code != c.code {
			t.Errorf("to %d, begun in %d: to %d, %+v", c.to, c.begun, q.Node, refused)
		}
	}
}
