package members

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// Engine is the part of consensus that a transfer needs.
type Engine interface {
	Status() raft.Status
	Transfer(raft.NodeID) error
}

// Transfer hands leadership to a voter, the best one if none is named.
type Transfer struct {
	To     raft.NodeID   // 0: the choice is the leader's
	Passed []raft.NodeID // whom it does not choose
	Behind []raft.NodeID // voters that are behind in applying the log, and would refuse
	// Unavailable has the voters that it chooses only if there is no other.
	Unavailable []raft.NodeID
	Clock       Clock
	// Prepare, if not nil, delays a valid transfer until it returns true.
	Prepare func() bool

	begun  bool
	beganT uint64
}

// Clock is what a leader measures with.
type Clock struct {
	Election uint64 // ms
	Quiet    int    // ticks: as long as an election timeout
}

// Step begins the transfer, and later looks whether another node leads. If it returns neither done
// nor a refusal, call it again. now is monotonic, in ms.
func (t *Transfer) Step(e Engine, now uint64) (done bool, verdict *Refusal) {
	s := e.Status()
	if t.begun {
		if s.Role == raft.Leader && now-t.beganT > 2*t.Clock.Election {
			return false, Refuse(api.CodeTransferFailed, "node %d did not take over leadership within an "+
				"election timeout; node %d is still the leader", t.To, s.ID)
		}
		return s.Leader != 0 && s.Leader != s.ID, nil
	}
	if t.To == 0 {
		t.To = cmp.Or(
			Heir(s, t.Clock.Quiet, slices.Concat(t.Passed, t.Behind, t.Unavailable)),
			Heir(s, t.Clock.Quiet, slices.Concat(t.Passed, t.Behind)),
			Heir(s, t.Clock.Quiet, t.Passed),
		)
	}
	t.begun, t.beganT = true, now
	at := slices.IndexFunc(s.Progress, func(p raft.Progress) bool { return p.ID == t.To })
	switch {
	case s.Role != raft.Leader:
		return false, NotLeader
	case t.To == s.ID:
		return true, nil
	case t.To == 0:
		return false, Refuse(api.CodeNotVoter, "no other voter is responding, so none can take "+
			"over leadership")
	case !s.Members.IsVoter(t.To) || at < 0:
		return false, notVoter(t.To)
	case s.Progress[at].QuietTicks > t.Clock.Quiet:
		return false, Refuse(api.CodeMemberUnreachable, "node %d is not responding to the "+
			"leader, node %d",
			t.To, s.ID)
	case slices.Contains(t.Behind, t.To):
		return false, Refuse(api.CodeTransferFailed, "node %d is behind in applying the log, and could "+
			"accept no writes as the leader; node %d is still the leader", t.To, s.ID)
	}
	if t.Prepare != nil && !t.Prepare() {
		t.begun = false
		return false, nil
	}
	if e.Transfer(t.To) != nil {
		return false, NotLeader
	}
	return false, nil
}

func notVoter(id raft.NodeID) *Refusal {
	return Refuse(api.CodeNotVoter, "node %d is not a voter in this cluster, so it cannot "+
		"become the leader", id)
}

// Onward returns a request as it is sent to the leader of now, if the leader of an earlier term
// (begun) may have begun it; 0: none has. It begins no transfer twice. If leadership was to go to
// any other node, it has, and the new leader keeps it. If it was to go to one node, either that
// node leads, or the transfer has failed. Otherwise leadership would move to and fro while answers
// are late.
func Onward(q api.AdminRequest, begun raft.Term, s *raft.Status) (api.AdminRequest, *Refusal) {
	if q.Op != api.AdminTransfer || begun == 0 || begun == s.Hard.CurrentTerm {
		return q, nil
	}
	if to := raft.NodeID(q.Node); to != 0 && to != s.Leader {
		if !s.Members.IsVoter(to) { // transfer_failed would invite a retry that cannot succeed
			return q, notVoter(to)
		}
		return q, Refuse(api.CodeTransferFailed,
			"the leadership transfer to node %d failed: node %d is the leader", q.Node, s.Leader)
	}
	q.Node = uint64(s.Leader)
	return q, nil
}

// Heir returns the best voter to lead next, or 0 if there is none. That is the voter with most of
// the log, among those that have answered within quiet ticks and are not in passed.
func Heir(s raft.Status, quiet int, passed []raft.NodeID) (best raft.NodeID) {
	var match raft.Index
	for _, p := range s.Progress {
		responds := p.ID != s.ID && s.Members.IsVoter(p.ID) && p.QuietTicks <= quiet
		if !responds || slices.Contains(passed, p.ID) {
			continue
		}
		if best == 0 || p.Match > match {
			best, match = p.ID, p.Match
		}
	}
	return best
}
