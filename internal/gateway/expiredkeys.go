package gateway

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// The log fences an idempotency key whose reply has expired like one that never arrived. Only a
// query tells them apart (statemachine/droppedkeys.go), so a call checks before it reports "fenced".

// mayHaveExpired reports whether a write may have been applied before its key was fenced. index is
// an entry that has found the key fenced.
func (c *Call) mayHaveExpired(ctx context.Context, id api.RequestID, index uint64) (bool, *Error) {
	if !statemachine.IsGeneratedKey(id.Key) {
		return false, nil
	}
	o := api.ReadOptions{
		Kind: api.RequestQuery, Consistency: api.Stale, MinIndex: index, MaxReply: api.SmallReply,
	}
	if index == 0 {
		o.Consistency = api.Linearizable
	}
	r := c.gateway.query(c.cancellation(ctx), time.Until(c.deadline), api.EncodeRequestID(nil, id), o)
	if r.Code != "" {
		return false, c.UnknownOutcome("The idempotency key is fenced, but the node could not check " +
			"whether its write was applied earlier.")
	}
	return statusIn(r.Reply).State != api.FateFenced, nil
}

// confirmFenced returns the error of a write that was refused as fenced. That is refusal, unless an
// earlier copy of the write may have been applied.
func (c *Call) confirmFenced(ctx context.Context, refusal *Error) *Error {
	hasExpired, e := c.mayHaveExpired(ctx, c.identity.RequestID(), c.Result.Index)
	switch {
	case e != nil:
		return e
	case !hasExpired:
		return refusal
	}
	e = Errorf(api.CodeReplyForgotten, "The Idempotency-Key %s is fenced, and is older than the "+
		"stored replies. Whether an earlier attempt was applied is no longer known.",
		words.Quote(c.identity.Key))
	e.Outcome = Unknown
	e.RetrySafe = true
	return e.Advise("Read the state to check whether it was applied. To apply it again, use a new key.")
}
