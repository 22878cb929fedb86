package gateway

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway/budget"
	"github.com/drystone-store/drystone/internal/node"
)

// The byte budget limits the memory of the bodies and replies at a node. A call reserves ("claims")
// bytes from it before it allocates its body or its reply. Small bodies and replies need no claim,
// so ordinary requests never wait behind large ones.
//
// The length of a reply is not known in advance, so a call is first sent with a low limit on the
// size of its reply. If the reply would exceed that limit, the call is refused and changes nothing.
// It then claims enough memory for one value and is resent. If it is refused again, it claims
// enough for the largest possible reply.

// MaxReplyBytes limits the size of the store's replies. For a Redis write, the cluster's settings
// may allow more; see largestReply.
const MaxReplyBytes = 16 << 20

// FreeBodyBytes is the size of the largest request body that is not counted against the node's
// memory budget.
const FreeBodyBytes = 32 << 10

const (
	// bodyCopies counts the copies of a request body in memory: as it was received, as an encoded
	// command, and in a batch for the log.
	bodyCopies = 3
	// smallReplyCopies counts the copies of a reply in memory: one in the store's encoding, and one in
	// the protocol's.
	smallReplyCopies = 2
)

func claimOfBody(size int64) int64 {
	if size <= FreeBodyBytes {
		return 0
	}
	return bodyCopies * size
}

// claim returns the call's reservation in the byte budget.
func (c *Call) claim() *budget.Claim {
	if c.protocol.SharedClaim != nil {
		return c.protocol.SharedClaim
	}
	return &c.ownClaim
}

func (c *Call) releaseMemory() {
	c.ownClaim.Release()
	if c.protocol.SharedClaim != nil {
		c.protocol.SharedClaim.Set(c.bodyClaim)
	}
	if conn := c.caller.Conn; conn != nil {
		conn.holdPayload(0)
	}
}

// ClaimBody reserves memory for a request body whose buffer now needs size bytes, and may grow to
// total bytes. While at least half of the node's memory budget is free, it reserves only for the
// current size, so a slow upload holds little memory. Otherwise it waits until it can reserve for
// the whole body, because partial uploads could fill the budget and block each other forever.
func (c *Call) ClaimBody(ctx context.Context, size, total int64) *Error {
	if size <= FreeBodyBytes {
		c.smallBody = size
		if total <= FreeBodyBytes {
			c.smallBody *= bodyCopies
		}
		if conn := c.caller.Conn; conn != nil && !conn.reservePayload(c.smallBody, c.deadline) {
			return NewError(api.CodeOverload, "The connections of this node hold too much memory.")
		}
		return nil
	}
	if !c.claim().Try(claimOfBody(size)) {
		if code := c.waitForBudget(ctx, claimOfBody(total)); code != "" {
			c.claim().Release()
			return c.Refusal(code)
		}
	}
	c.smallBody = 0
	if c.caller.Conn != nil {
		c.caller.Conn.holdPayload(0)
	}
	return nil
}

// HoldBody is called once the whole request body has arrived, in a buffer of size bytes. It reduces
// the call's memory reservation to what that buffer needs.
func (c *Call) HoldBody(size int) {
	c.bodyClaim = claimOfBody(int64(size))
	c.claim().Set(c.bodyClaim)
}

// holdReply sets the call's memory reservation to cover its body plus a reply of the given size. A
// reply of up to api.SmallReply bytes needs no reservation; it is charged to the connection
// instead. Finish releases the reservation.
func (c *Call) holdReply(bytes int) {
	small := c.smallBody
	if bytes <= api.SmallReply {
		small += smallReplyCopies * int64(bytes)
		bytes = 0
	}
	if conn := c.caller.Conn; conn != nil {
		conn.holdPayload(small)
	}
	c.claim().Set(c.bodyClaim + int64(bytes))
}

// waitForBudget waits until the call has reserved total bytes of memory, and returns "". If that
// fails, it returns the code with which to refuse the call. It waits for at most half of the call's
// remaining time, so that a call which gets the memory still has time to finish.
func (c *Call) waitForBudget(ctx context.Context, total int64) (refusal api.Code) {
	if c.protocol.QueuesForMemory {
		began := time.Now()
		defer func() { c.deadline = c.deadline.Add(time.Since(began)) }()
		return c.gateway.AwaitTurn(c.claim(), total, 0)
	}
	ctx, cancel := context.WithTimeout(c.cancellation(ctx), time.Until(c.deadline)/2)
	defer cancel()
	defer context.AfterFunc(c.gateway.draining, cancel)()
	switch {
	case c.claim().Wait(ctx, total) == nil:
		return ""
	case c.gateway.IsDraining():
		return api.CodeDraining
	}
	return api.CodeOverload
}

// stalledQueue and maxTurnWait are the timeouts of AwaitTurn. It gives up when the byte budget's
// queue has not advanced for stalledQueue, or after maxTurnWait in total.
const stalledQueue, maxTurnWait = 2 * time.Second, 30 * time.Second

// AwaitTurn waits in the byte budget's queue until claim has grown to total bytes, and returns "".
// It is for a protocol whose clients set no timeout, so it keeps waiting while the queue advances,
// up to maxTurnWait. If the wait fails, it returns the code with which to refuse the request. It
// does not give up before minWait has passed, unless the node is shutting down.
func (g *Gateway) AwaitTurn(claim *budget.Claim, total int64, minWait time.Duration) api.Code {
	ctx, cancel := context.WithTimeout(g.draining, max(maxTurnWait, minWait))
	defer cancel()
	switch {
	case claim.WaitWhileMoving(ctx, total, max(stalledQueue, minWait)) == nil:
		return ""
	case g.IsDraining():
		return api.CodeDraining
	}
	return api.CodeOverload
}

// raiseReplyLimit prepares the next attempt of a call whose reply exceeded its limit.
func (c *Call) raiseReplyLimit(ctx context.Context, a *node.Attempt) (refusal api.Code) {
	limit := &a.Request.MaxReply
	if a.Read != nil {
		limit = &a.Read.Options.MaxReply
	}
	if *limit >= api.AnyReply {
		return api.CodeLargeReply
	}
	*limit, refusal = c.claimLargerReply(ctx, *limit)
	return refusal
}

// claimLargerReply reserves more memory for a reply that did not fit in limit bytes. It reserves
// enough for one stored value of the maximum size or, if limit was already that high, for the
// largest possible reply. It returns the new limit, and an error code if the reservation failed.
func (c *Call) claimLargerReply(ctx context.Context, limit uint64) (uint64, api.Code) {
	oneValue := min(c.gateway.cachedValueLimit(), api.MaxRequestBytes) + api.SmallReply
	larger, bytes := oneValue, oneValue
	if limit >= oneValue {
		larger, bytes = api.AnyReply, max(oneValue, c.largestReply())
	}
	c.holdReply(0) // release the memory for the smaller reply before waiting for more
	return larger, c.waitForBudget(ctx, c.bodyClaim+int64(bytes))
}

// largestReply returns the limit on the size of the call's reply. Only a reply that consists of a
// single stored value may exceed that limit.
func (c *Call) largestReply() uint64 {
	if !c.isRedisWrite() {
		return MaxReplyBytes
	}
	s, _ := c.gateway.LocalStatus()
	return uint64(max(MaxReplyBytes, s.Settings.MaxReplyBytes()))
}

func (c *Call) isRedisWrite() bool { return c.Operation.MayRunLong && !c.Operation.Read }

// claimPredictedReply reserves memory for the reply to a service's write, based on the size of the
// operation's recent replies. It has to predict the size, because such a write has already taken
// effect when the size is known, and cannot be refused and resent.
func (c *Call) claimPredictedReply(ctx context.Context) *Error {
	if bytes := c.predictedClaim(); bytes > 0 {
		if code := c.waitForBudget(ctx, bytes); code != "" {
			return c.Refusal(code)
		}
	}
	return nil
}

// predictedClaim returns how many bytes to reserve for the body and the predicted reply of a
// service's write. It returns 0 if the reply is predicted to be small.
func (c *Call) predictedClaim() int64 {
	size := c.gateway.replySizes[c.Operation]
	if size == nil || size.Load() <= api.SmallReply {
		return 0
	}
	return c.bodyClaim + 2*size.Load() // twice, because the reply is also converted to JSON
}

// recordReplySize updates the predicted reply size of a service's operation. The prediction rises
// to a larger reply at once, and falls by at most an eighth after each smaller reply.
func (c *Call) recordReplySize(bytes int) {
	size := c.gateway.replySizes[c.Operation]
	if size == nil {
		return
	}
	if predicted := size.Load(); max(int64(bytes), predicted) > api.SmallReply {
		size.Store(max(int64(bytes), predicted-predicted/8))
	}
}
