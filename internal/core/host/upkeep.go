package host

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/raft"
)

// upkeepTimeoutMs is how long a change may take that a leader begins by itself.
const upkeepTimeoutMs = 10_000

// tendMembers does the periodic work about the members, at each tick. It brings the node's
// Membership up to date with the log. A leader also promotes learners that have caught up, and
// records what the members have announced.
func (h *Host) tendMembers() {
	s := h.replica.Status()
	h.setInForce(s.Members)
	h.checkNonVoters(&s)
	h.trackCatchUps(&s)
	h.checkOutrun(&s)
	standing := h.config.Membership.Follow(membership.Tick{
		Now: h.now, Raft: s, InForce: h.inForce, Applied: h.applied, Version: h.replica.Version(),
		LagMs: h.LagMs(), Behind: h.replica.Behind(), Draining: h.draining, Restoring: h.restoring,
	})
	h.removed = standing.Removed
	if h.removed != "" {
		h.drain()
		return
	}
	h.observeVoters(&s)
	h.advanceStop(&s)
	h.replica.Agree(s.Members, standing.Version)
	h.observeLearners(&s)
	due := h.promoter.Due(
		s, h.inForce.Roster, h.now, h.config.Clock, h.wouldBeAvailable, h.replica.ReportedAt)
	if h.inUpkeep || s.Role != raft.Leader {
		return
	}
	if due != 0 {
		promotion := api.AdminRequest{Op: api.AdminPromote, Node: uint64(due)}
		h.beginUpkeep(promotion, "promoted a learner to voter after it caught up", "member", due)
	} else if news := h.facts().News(h.inForce); news != "" {
		h.beginUpkeep(api.AdminRequest{Op: api.AdminRecord}, "recorded "+news+" in the log")
	}
}

// beginUpkeep begins a change that this leader makes by itself, and logs a line if it succeeds.
func (h *Host) beginUpkeep(q api.AdminRequest, text string, details ...any) {
	h.inUpkeep = true
	q.TimeoutMs = upkeepTimeoutMs
	h.executeAdmin(q, func(r api.AdminReply) {
		h.inUpkeep = false
		if r.Code == "" {
			h.config.Membership.Log(health.Info, text, details...)
		}
	})
}
