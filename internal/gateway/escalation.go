package gateway

import (
	"cmp"
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node"
)

// The cost of a request is not known in advance, so its first attempt has low limits, which are
// enough for nearly all requests. An attempt that exceeds a limit is refused, and has no effect.
// The gateway then escalates: it acquires the missing resource, and submits the attempt again.
//
//	the attempt was refused because        before the next attempt, the call
//	its reply is too large                 reserves more memory (budget.go)
//	it needs more steps than a trial has   waits for the long-request turn (longrequestturn.go)
//	its log entry had no steps left        does nothing, because the next entry has new steps
//
// Escalation is not a retry after a failure. If there is no leader, for example, the gateway
// returns the error, and the protocol or the client decides whether to retry.

// needsEscalation reports whether an attempt was refused at a limit that escalate can raise.
func (c *Call) needsEscalation(a *node.Attempt) bool {
	code := a.Code()
	return code == api.CodeLargeReply || code == api.CodeLongScript || c.foundEntryFull(&a.Result)
}

// escalate resubmits an attempt with higher limits until it no longer exceeds a limit. If a limit
// cannot be raised in time, escalate stores the reason in the attempt as a refusal.
func (c *Call) escalate(ctx context.Context, a *node.Attempt) {
	for c.needsEscalation(a) {
		var refusal api.Code
		switch a.Code() {
		case api.CodeLargeReply:
			refusal = c.raiseReplyLimit(ctx, a)
		case api.CodeLongScript:
			c.runAsLongRequest(ctx, a)
			return
		default:
			refusal = c.prepareForNextEntry()
		}
		if refusal != "" {
			a.Refuse(refusal)
			return
		}
		c.resubmit(ctx, a)
	}
}

// runAsLongRequest handles a first attempt that was refused because it needs more execution steps
// than its low limit allows. It waits until no other long request of this node is running, and then
// resubmits the attempt with the full limits.
func (c *Call) runAsLongRequest(ctx context.Context, a *node.Attempt) {
	if !c.awaitLongTurn(ctx) {
		a.Refuse(api.CodeLongScript)
		return
	}
	defer c.gateway.turn.end(time.Now())
	a.Request.EndTrial()
	memoryRefusal := c.claimLongReply(ctx)
	clientRefusal := c.restartScript()
	if refusal := cmp.Or(memoryRefusal, clientRefusal); refusal != "" {
		a.Refuse(refusal)
		return
	}
	c.resubmit(ctx, a)
	c.escalate(ctx, a) // any further attempts run while the call holds the long-request turn
}

// prepareForNextEntry prepares to resubmit a write in a new log entry. The requests in one entry
// share a limit on execution steps, and the write was refused because earlier requests had used it
// up. prepareForNextEntry returns a refusal code if the call has waited too long, or its client has
// given up.
func (c *Call) prepareForNextEntry() (refusal api.Code) {
	if c.turnWaitLeft() < 0 {
		return api.CodeLongScript
	}
	return c.restartScript()
}

// resubmit submits an attempt again, with the time that the call has left.
func (c *Call) resubmit(ctx context.Context, a *node.Attempt) {
	a.TimeoutMs = c.remainingMs()
	c.submit(ctx, a)
}
