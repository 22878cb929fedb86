package sim

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
)

// A client also retries a write without an idempotency key, if the node has answered that the
// outcome is unknown. The request ID of that attempt then serves as the key. From there on the
// operation is like any other with a key, which other clients may look up, fence, or reuse for
// another command.

// mayRetryByID reports whether the operation could be retried under the ID of its attempt.
func (c *clients) mayRetryByID(op *operation) bool {
	return !op.identified() && op.kind.IsForMachine() && op.session == nil && !op.freed &&
		!c.all[op.client].scripted &&
		c.world.retentionMs() >= retentionMin // a pause may delay a retry for seconds
}

// cancelSoon may cancel a write without an idempotency key while it is in flight. Its client still
// waits for the node's answer, as a caller in the node's own process does.
func (c *clients) cancelSoon(op *operation, ticket replica.Ticket) {
	w := c.world
	draw := mix(mix(1, w.Options.Seed), uint64(ticket))
	if c.mayRetryByID(op) && !op.waits && !w.healing && w.plan.asks > 0 && draw%8 == 0 {
		w.always(int64(draw>>8%uint64(4*ms)), func() {
			if a := &c.attempts[ticket-1]; !a.answered {
				c.leaves(uint64(ticket))
				w.hosts[a.node].wake()
			}
		})
	}
}

// retryByID prepares the retry of an operation whose attempt a had an unknown outcome. The
// attempt's request ID becomes the operation's idempotency key.
func (c *clients) retryByID(op *operation, a *attempt) {
	if !c.mayRetryByID(op) || a.named.Node == 0 {
		return
	}
	op.scope, op.key, op.byID = a.identity.Scope, a.named.String(), true
	op.waits = a.waits // only a blocking attempt wakes the blocked retries
}

// mayFreeOriginal reports whether a client may free the stored reply of id, which names the attempt
// a. It may not if id is node-assigned and already serves as the idempotency key of retries. If id
// is node-assigned and could serve as such a key later, mayFreeOriginal marks the operation so that
// it never does.
func (c *clients) mayFreeOriginal(a *attempt, id api.RequestID) bool {
	op := &c.ops[a.op]
	if id.Node == 0 || op.identified() {
		return id.Node == 0 || !op.byID
	}
	op.freed = true
	return true
}

// fencedByID is called when a fence of id was applied with the result s. If the fence has stopped a
// request with a node-assigned ID, fencedByID records that no retry with that ID as its idempotency
// key may be applied either.
func (c *clients) fencedByID(id api.RequestID, s api.FateState) {
	ticket := c.tickets[withoutOwner(id)]
	if id.Node > 0 && ticket > 0 && c.attempts[ticket-1].identity.Scope == id.Scope &&
		(s == api.FateFenced || s == api.FateRefused) {
		c.never(id.Alias())
	}
}

// markRetries counts the marks for the order in which a write without a key and its retries have
// reached the log.
func (t *truth) markRetries(b *api.Batch, r *api.Request, result *api.Result) {
	c := &t.world.clients
	ticket := c.tickets[api.RequestID{Node: b.Node, Boot: b.Boot, Serial: r.Serial}]
	if ticket == 0 || !c.ops[c.attempts[ticket-1].op].byID {
		return
	}
	switch isRetry := r.Identity.Key != ""; {
	case isRetry && result.Replayed:
		t.world.reach(markRetryReplayed)
	case isRetry && result.Outcome == api.Applied:
		t.world.reach(markRetryExecuted)
	case !isRetry && result.Replayed:
		t.world.reach(markOriginalLate)
	}
}
