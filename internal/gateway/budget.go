package gateway

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/api"
)

// A call claims the bytes of its body and of its reply from the node's byte budget before they are
// allocated. Small ones are free, so ordinary requests never wait behind large ones.
//
// The length of a reply is not known in advance. So a call first allows only a small reply. If that
// is refused, which changes nothing, the call claims enough for one value and is sent again, and
// then enough for the largest possible reply.

// DefaultBudgetBytes is the default of --max-inflight-bytes.
const DefaultBudgetBytes = 64 << 20

// MaxReplyBytes is the size of the largest reply that the store returns.
const MaxReplyBytes = 16 << 20

// FreeBodyBytes is the size up to which a body needs no claim.
const FreeBodyBytes = 32 << 10

const (
	bodyCopies = 3       // in memory at once: as it was received, as a command, and in a batch
	anyReply   = 1 << 30 // a MaxReply that no reply exceeds
)

func claimOfBody(size int64) int64 {
	if size <= FreeBodyBytes {
		return 0
	}
	return bodyCopies * size
}

// ClaimBody claims a buffer of size bytes for a body that may grow to total bytes. While the budget
// is mostly free, only the buffer is claimed, so a slow upload holds little. Otherwise the call
// waits for the total, because partial uploads could fill the budget and never finish.
func (c *Call) ClaimBody(ctx context.Context, size, total int64) *Error {
	if size <= FreeBodyBytes {
		return nil
	}
	if !c.claim.Try(claimOfBody(size)) {
		if code := c.waitForBudget(ctx, claimOfBody(total)); code != "" {
			c.claim.Release()
			return c.Refusal(code)
		}
	}
	if low := c.gateway.config.MemoryLow; low != nil && low() {
		c.claim.Release()
		return NewError(api.CodeNoSpace, "The node's data uses half of its memory, so it refuses "+
			"requests above 32 KiB. Smaller requests, reads, pops and deletes still work.").
			Advise("Pop or delete data, or give the nodes more memory. Then retry.")
	}
	return nil
}

// HoldBody shrinks the claim to a body that has arrived in a buffer of size bytes.
func (c *Call) HoldBody(size int) {
	c.bodyClaim = claimOfBody(int64(size))
	c.claim.Set(c.bodyClaim)
}

// holdReply sets the claim to the body and a reply that has arrived. Finish releases it.
func (c *Call) holdReply(bytes int) {
	if bytes <= api.SmallReply && !c.pipelined {
		bytes = 0
	}
	c.claim.Set(c.bodyClaim + int64(bytes))
}

// waitForBudget grows the claim to total bytes, or returns why it cannot. It waits for half of the
// remaining time, so that a call which gets the bytes can still finish.
func (c *Call) waitForBudget(ctx context.Context, total int64) (refusal api.Code) {
	ctx, cancel := context.WithTimeout(c.cancellation(ctx), time.Until(c.deadline)/2)
	defer cancel()
	defer context.AfterFunc(c.gateway.draining, cancel)()
	switch {
	case c.claim.Wait(ctx, total) == nil:
		return ""
	case c.gateway.IsDraining():
		return api.CodeDraining
	}
	return api.CodeOverload
}

// claimPipelined claims a small reply for a call that is not the first of its run, and reports
// whether the budget had it. Only one small reply per connection is free: a long pipeline would
// otherwise hold any number of them.
func (c *Call) claimPipelined() bool {
	if op := c.Operation; !op.Read && !op.ReturnsValues && op.FormatResult == nil {
		return true // its reply has a few bytes
	}
	c.pipelined = c.claim.Try(c.bodyClaim + api.SmallReply)
	return c.pipelined
}

// retryLargeReply sends a call again, with a larger claim, while the node refuses it for the size
// of its reply. If the claim fails, the call's result becomes that refusal.
func (c *Call) retryLargeReply(ctx context.Context, s *api.Call) {
	limit := &s.Request.MaxReply
	if s.Read {
		limit = &s.Options.MaxReply
	}
	for s.Code() == api.CodeLargeReply && *limit < anyReply {
		var refusal api.Code
		if *limit, refusal = c.claimLargerReply(ctx, *limit); refusal != "" {
			s.Refuse(refusal)
			return
		}
		s.TimeoutMs = c.remainingMs()
		c.gateway.submit(c.cancellation(ctx), s)
	}
}

// claimLargerReply claims the next reply size above limit, and returns the new limit.
func (c *Call) claimLargerReply(ctx context.Context, limit uint64) (uint64, api.Code) {
	oneValue := min(c.gateway.cachedValueLimit(), api.MaxRequestBytes) + api.SmallReply
	larger, bytes := oneValue, oneValue
	if limit >= oneValue {
		larger, bytes = anyReply, max(oneValue, MaxReplyBytes)
	}
	c.holdReply(0) // hold as little as possible while waiting
	return larger, c.waitForBudget(ctx, c.bodyClaim+int64(bytes))
}

// claimPredictedReply claims the likely reply to a service's write, which cannot be refused for its
// size once it has run.
func (c *Call) claimPredictedReply(ctx context.Context) *Error {
	if bytes := c.predictedClaim(); bytes > 0 {
		if code := c.waitForBudget(ctx, bytes); code != "" {
			return c.Refusal(code)
		}
	}
	return nil
}

// predictedClaim returns the claim that a service's write needs; 0 if its reply is likely small.
func (c *Call) predictedClaim() int64 {
	size := c.gateway.replySizes[c.Operation]
	if size == nil || size.Load() <= api.SmallReply {
		return 0
	}
	return c.bodyClaim + 2*size.Load() // the reply is copied to JSON
}

// recordReplySize updates the prediction for a service's write. It is the largest recent reply, and
// decays by an eighth with each smaller one.
func (c *Call) recordReplySize(bytes int) {
	size := c.gateway.replySizes[c.Operation]
	if size == nil {
		return
	}
	if predicted := size.Load(); max(int64(bytes), predicted) > api.SmallReply {
		size.Store(max(int64(bytes), predicted-predicted/8))
	}
}
