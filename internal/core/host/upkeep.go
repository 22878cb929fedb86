package host

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

// changeMs is how long a change may take that a leader makes by itself.
const changeMs = 10_000

// tendMembers is what a node does about the members by itself, at each tick. It connects to members
// and hangs up on those that were removed. A leader promotes learners that have caught up, and has
// the log record the new addresses and names of members.
func (h *Host) tendMembers() {
	s := h.replica.Status()
	inForce, leads := s.Members, s.Role == raft.Leader
	h.setInForce(inForce)
	h.checkNonVoters(&s)
	h.trackCatchUps(&s)
	moved, named, confirmed := false, false, false
	h.config.Membership(func(m *Membership) {
		m.term = s.Hard.CurrentTerm
		m.Follow(h.now, h.inForce, h.applied, h.replica.Version())
		if h.removed = m.self.Identity.Removed; h.removed != "" {
			return
		}
		h.replica.Agree(inForce, m.KnownToAll())
		moved = leads && m.AnyMoved()
		named = leads && m.hasNewNames()
		if leads && m.self.Version >= api.ConfirmationsSince {
			_, confirmed = h.inForce.Roster.Confirm(inForce, m.tookPart)
		}
		if !h.draining {
			v := m.View(h.now, h.replica.Status())
			v.LagMs = h.LagMs()
			m.outages.look(h.now, &v, m.note)
			m.outages.lookAtLag(&v, h.replica.Behind(), m.note)
		}
	})
	if h.removed != "" {
		h.drain()
		return
	}
	due := h.promoter.Due(s, h.inForce.Roster, h.now, h.config.Clock, h.replica.ReportedAt)
	switch {
	case h.changing:
	case due != 0:
		h.execute(api.AdminRequest{Op: api.AdminPromote, Node: uint64(due)}, changeMs,
			h.changes("promoted a learner to voter after it caught up", "member", due))
	case moved:
		answer := h.changes("recorded the new address of a member in the log")
		h.change(h.begin(api.AdminRequest{}, changeMs, answer), members.Relocation)
	case named:
		answer := h.changes("recorded the name of a member in the log")
		h.change(h.begin(api.AdminRequest{}, changeMs, answer), members.Relocation)
	case confirmed:
		answer := h.changes("recorded in the log that a non-voter has joined")
		h.change(h.begin(api.AdminRequest{}, changeMs, answer), members.Relocation)
	}
}

// changes begins a change that this node makes by itself. Call end when it is over.
func (h *Host) changes(text string, details ...any) (end func(api.AdminReply)) {
	h.changing = true
	return func(r api.AdminReply) {
		h.changing = false
		if r.Code == "" {
			h.config.Membership(func(m *Membership) { m.note(Info, text, details...) })
		}
	}
}
