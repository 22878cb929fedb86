package client

import (
	"context"
	"errors"
	"time"
)

// A node stops a waiting write when its connection closes. But a proxy may keep that connection
// open after the caller has gone, and the write would then take the next item for nobody. So the
// client fences a waiting write whose context is cancelled.

// fenceTimeout is how long a cancelled call goes on, at most, to fence its write.
const fenceTimeout = 2 * time.Second

// mustFence reports whether a write that ended with err may still be waiting at a node, and so must
// be fenced. The client cannot tell whether an operation of a Caller waits, so it normally fences
// all of them. But a fence uses up the write's key or sequence number. So if the user chose that
// identity, the write is fenced only if it is known to wait.
func (k *call) mustFence(err *Error) bool {
	if !k.write || err.Outcome != OutcomeUnknown || !errors.Is(err.cause, context.Canceled) ||
		k.key == "" && k.session == nil {
		return false
	}
	ownIdentity := k.slot != nil || k.ownKey || k.session != nil && !k.again
	return k.longPoll.wait > 0 || k.blocks || k.byName && ownIdentity
}

// fenceCancelled resolves the unknown outcome of a cancelled write. It returns the reply if the
// write was applied, and an error with ErrNotApplied if it never will be. If the cluster does not
// answer in time, it returns the original error, cancelled.
func (c *Client) fenceCancelled(ctx context.Context, k call, cancelled *Error) (reply, *Error) {
	// The idempotency key may expire during the fence. A successful fence then does not prove that the
	// write was not applied. expiring is a copy of the call that tracks the key's expiry.
	//
	// A long wait can outlast a short retention period without any fault. So expiring ignores the
	// expiry that this call computed if the wait is at least as long as the retention period, or if
	// the wait is unknown, as for an operation of a Caller.
	expiring := k
	if k.longPoll.wait < c.Retention() && !k.byName {
		expiring.known = cancelled.known
	}
	defer func() {
		cancelled.RepeatWithin = max(0, time.Until(cancelled.known))
		cancelled.RetrySafe = cancelled.RetrySafe && !expiring.forgotten()
	}()
	ctx = context.WithoutCancel(ctx)
	fencing, cancel := context.WithTimeout(ctx, fenceTimeout)
	defer cancel()
	fate, err := c.Fence(fencing, cancelled.RequestID)
	switch {
	case err != nil, fate.Outcome == OutcomeForgotten, k.forgotten():
		return reply{}, cancelled
	case fate.Outcome == OutcomeFenced && expiring.forgotten():
		return reply{}, cancelled
	case fate.Outcome == OutcomeFenced && len(fate.Result) == 0:
		fenced := *cancelled
		fenced.Outcome, fenced.RetrySafe, fenced.RepeatWithin = OutcomeNotApplied, true, 0
		fenced.Detail = "The call was cancelled, and the cluster has fenced its request: the request " +
			"was not applied, and never will be."
		fenced.Next = "To wait again, make a new call. If you set an idempotency key, use a new one."
		return reply{}, &fenced
	}
	// The write was executed. A retry gets the stored reply or refusal, in the form that the call
	// expects.
	k.again, k.longPoll, k.blocks = true, longPoll{}, false
	r, failed := c.do(ctx, k)
	r.Replayed = false // to the caller it is the first answer
	if failed == nil {
		return r, nil
	}
	if failed.Outcome == OutcomeUnknown {
		return reply{}, cancelled
	}
	failed.Replayed = false
	return reply{}, failed
}
