package members

import (
	"encoding/binary"
	"encoding/hex"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// A data directory may be copied before it belongs to a cluster, as part of a machine image. If the
// copies presented the same incarnation, the cluster would count them as one member, which could
// then vote twice. So a process without a cluster presents an incarnation of its own, derived from
// the stored one:
//
//	stem (8 bytes)         equal for all starts of a directory and of its copies
//	counter (4 bytes)      higher at each start
//	random part (4 bytes)  different for copies that have been started equally often
//
// A node that crashes in the middle of its join therefore returns under another incarnation. By the
// stem, the leader recognizes the admission of the earlier start, and lets the later one take it
// over. By the counter, a delayed request of the earlier start cannot take it back.

const stemDigits = 16

// Derive returns an incarnation with the stem of stored, and a counter that is higher by steps.
func Derive(stored string, steps uint64, random uint32) string {
	b, err := hex.DecodeString(stored)
	assert(err == nil && len(b) == incarnationBytes, "an invalid incarnation")
	counter := b[stemDigits/2:]
	binary.BigEndian.PutUint32(counter, binary.BigEndian.Uint32(counter)+uint32(steps))
	binary.BigEndian.PutUint32(counter[4:], random)
	return hex.EncodeToString(b)
}

// sameStem reports whether two incarnations come from one directory, or from copies of it.
func sameStem(a, b string) bool {
	return len(a) > stemDigits && len(b) > stemDigits && a[:stemDigits] == b[:stemDigits]
}

// supersedes reports whether an incarnation comes from a later start than another of the same stem.
func supersedes(later, earlier string) bool { return sameStem(later, earlier) && later > earlier }

// Witness is what a leader knows of its members beyond the log.
type Witness struct {
	Founders Roster           // the first configuration
	TookPart func(Entry) bool // it is the leader, or has connected to it as a member
}

// isConfirmed reports whether a member is known to have stored its admission, and so owns its ID.
func (w Witness) isConfirmed(m raft.Members, e Entry) bool {
	_, isFounder := w.Founders.Find(e.Node, e.Incarnation)
	switch {
	case w.TookPart(e):
		return true
	case m.IsVoter(raft.NodeID(e.Node)):
		return !isFounder // only a learner that has taken part is promoted
	}
	return e.Confirmed
}

// predecessor returns the member whose admission a joiner may take over: an earlier start that has
// the joiner's ID or name, and was never confirmed.
func (w Witness) predecessor(m raft.Members, r Roster, q api.AdminRequest) (Entry, bool) {
	held, _ := r.Holder(q.Node)
	if q.Node == 0 {
		held, _ = r.Owner(m, q.Name)
	}
	_, listed := r.FindDirectory(q.Incarnation)
	return held, !listed && IsMember(m, held.Node) && supersedes(q.Incarnation, held.Incarnation) &&
		!w.isConfirmed(m, held)
}

// Confirm returns a roster in which the non-voters that have taken part are confirmed, and reports
// whether it differs from r.
func (r Roster) Confirm(m raft.Members, tookPart func(Entry) bool) (_ Roster, changed bool) {
	for _, id := range m.Learners {
		if held, _ := r.Holder(uint64(id)); held.NonVoter && !held.Confirmed && tookPart(held) {
			r = r.Update(held.Node, func(e *Entry) { e.Confirmed = true })
			changed = true
		}
	}
	return r, changed
}

// TakingOver adds to the plan for a join that the joiner's predecessor is dismissed first. After
// that, the plan must be run again.
func TakingOver(plan Plan, q api.AdminRequest, quiet int, witness func() Witness) Plan {
	return func(s raft.Status, r Roster) (raft.Members, *Refusal) {
		if q.Op != api.AdminJoin {
			return plan(s, r)
		}
		if e, found := witness().predecessor(s.Members, r, q); found {
			return dismissed(s, r, e.Node, true, quiet)
		}
		return plan(s, r)
	}
}
