package host

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
)

// A leader refuses a waiting dismissal once another one has been committed. But after an election
// or a broken connection the relay sends the request again, and the leader takes it for a new one.
// So the relay first gets the leader's list of members, and applies the same rule.

// waitedMs is the age from which a relayed dismissal counts as waiting. A younger one may only have
// met a handover, as when a script removes the leader and a follower together.
const waitedMs = 1000

// resendCheck is the state of that check.
type resendCheck struct {
	before  *members.Configuration // applied when the request was first sent; nil: it was not
	firstAt uint64                 // ms

	// Since the request was last sent.
	hasBegun  bool
	hasPassed bool
}

func (c *resendCheck) onSend(h *Host) {
	if c.before == nil {
		c.before = h.applied
		c.firstAt = h.now
	}
	c.hasBegun = false
	c.hasPassed = false
}

func (r *adminRelay) needsResendCheck(h *Host) bool {
	c := &r.resend
	return members.IsDismissal(r.request) && c.before != nil && h.now-c.firstAt > waitedMs &&
		!c.hasPassed
}

// checkResend begins the check, unless it is in progress. The request times out without a list.
func (r *adminRelay) checkResend(h *Host) {
	c := &r.resend
	if c.hasBegun {
		return
	}
	c.hasBegun = true
	h.Administer(api.AdminRequest{Op: api.AdminList}, r.until-h.now, func(list api.AdminReply) {
		if list.Code != "" {
			return
		}
		switch refusal := members.CheckOvertaken(r.request.Node, c.before, h.applied); {
		case refusal == nil:
			c.hasPassed = true
		case r.begun == 0:
			r.reply = new(refusal.Reply())
		default: // an earlier call is unanswered
			r.reply = new(r.unanswered(refusal.Code, "another member was removed or replaced meanwhile"))
		}
	})
}
