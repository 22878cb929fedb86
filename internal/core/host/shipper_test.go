package host

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

// The members of sendTo. Nodes 1 to 4 are voters.
const (
	learner raft.NodeID = 5 + iota
	nonVoterA
	nonVoterB
	nonVoterC
)

// sendTo returns the effects that request a snapshot transfer to each of the peers.
func sendTo(term raft.Term, peers ...raft.NodeID) *Effects {
	fx := &Effects{Members: &members.Configuration{Members: raft.Members{
		Voters:   []raft.NodeID{1, 2, 3, 4},
		Learners: []raft.NodeID{learner, nonVoterA, nonVoterB, nonVoterC},
	}}}
	for _, id := range fx.Members.All() {
		fx.Members.Roster = append(fx.Members.Roster,
			members.Entry{Node: uint64(id), Incarnation: "a", NonVoter: id >= nonVoterA})
	}
	for _, id := range peers {
		fx.Ship = append(fx.Ship, raft.SnapshotSend{To: id, Term: term})
	}
	return fx
}

// TestShipperTakesTurns: two at a time, in the order in which they were asked for.
func TestShipperTakesTurns(t *testing.T) {
	var s Shipper
	s.Push(sendTo(1, 2, 3, 4))
	a, _ := s.Next(0)
	b, _ := s.Next(0)
	if _, more := s.Next(0); more || a.To != 2 || b.To != 3 {
		t.Errorf("a third one, or not the first two: %v %v", a, b)
	}
	if e := s.End(0, 3, true, false); e != (Ended{Tell: true}) {
		t.Errorf("a peer has its snapshot: %+v", e)
	}
	if c, more := s.Next(0); !more || c.To != 4 {
		t.Errorf("the next one goes to %d", c.To)
	}
}

// TestShipperReplaces: a peer for which the loop has asked anew gets that one, once the old one has
// ended. The loop would take the end of the old one for that of the new one.
func TestShipperReplaces(t *testing.T) {
	var s Shipper
	s.Push(sendTo(1, 2))
	s.Next(0)
	if replaced := s.Push(sendTo(3, 2)); len(replaced) != 1 || replaced[0] != 2 {
		t.Errorf("given up: %v", replaced)
	}
	if _, more := s.Next(0); more {
		t.Error("two are under way to one peer")
	}
	if s.End(0, 2, true, false).Tell {
		t.Error("the loop hears of the old one")
	}
	if x, more := s.Next(0); !more || x.Term != 3 || !s.End(0, 2, true, false).Tell {
		t.Errorf("the new one: %v", x)
	}
}

// TestShipperPauses: longer after each failure, but not long for a full disk.
func TestShipperPauses(t *testing.T) {
	var s Shipper
	now := uint64(0)
	for i, want := range []uint64{100, 200, 400, 800, 1000, 3200, 5000, 0, 100} {
		s.Push(sendTo(1, 2))
		if _, more := s.Next(now); !more {
			t.Errorf("try %d does not begin in time", i+1)
		}
		if e := s.End(now, 2, want == 0, want == 1000); e.PauseMs != want {
			t.Errorf("try %d: %+v, want a pause of %d ms", i+1, e, want)
		}
		if want > 0 {
			s.Push(sendTo(1, 2))
			if _, more := s.Next(now + want - 1); more {
				t.Errorf("there is no pause after try %d", i+1)
			}
		}
		now += want
	}
}
