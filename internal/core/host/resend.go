package host

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
)

// A dismissal is the removal or replacement of a member. A leader refuses a waiting dismissal once
// another dismissal has been committed (members.CheckOvertaken). But after an election or a broken
// connection the relay resends the request, and the leader treats it as a new request. So before it
// resends, the relay gets the leader's list of members, and applies the same rule.

// waitedMs is the age from which a relayed dismissal (the removal or replacement of a member) is
// checked before it is resent. A younger dismissal may only have been delayed by a leadership
// transfer, as when a script removes the leader and a follower together.
const waitedMs = 1000

// resendCheck is the state of the check that a relay makes before it resends a dismissal.
type resendCheck struct {
	before  *members.Configuration // the applied configuration at the first send; nil until then
	firstAt uint64                 // ms

	// Whether a check has begun, and has passed, since the request was last sent.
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

// checkResend begins to check whether another member was removed or replaced since the request was
// first sent, unless that check is in progress. It needs the leader's list of members. If no list
// arrives, the request times out.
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
		default: // a leader may have begun an earlier copy, so the outcome is unknown
			r.reply = new(r.unanswered(refusal.Code, "another member was removed or replaced meanwhile"))
		}
	})
}
