package gateway

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// The log treats an idempotency key whose reply has expired like one that never arrived. Only a
// query tells them apart (statemachine/droppedkeys.go), so a call checks before it reports "absent"
// or "fenced".

// checkExpiry returns the status of a request for its caller: api.FateForgotten if the log has found
// it absent or fenced although its write may have been applied, and otherwise status itself. index is
// the entry as of which the request had that status.
func (c *Call) checkExpiry(
	ctx context.Context, id api.RequestID, status api.FateState, index uint64,
) (api.FateState, *Error) {
	isUnapplied := status == api.FateAbsent || status == api.FateFenced
	if !isUnapplied || !statemachine.IsGeneratedKey(id.Key) {
		return status, nil
	}
	o := api.ReadOptions{
		Kind: api.ExpiryQuery, Consistency: api.Stale, MinIndex: index, MaxReply: api.SmallReply,
	}
	if c.Options.Consistency == api.Linearizable && c.gateway.hasVersion(api.ExpiryQueriesSince) {
		o.Consistency = api.Linearizable // a node with a full disk may never apply that index
	}
	r := c.gateway.query(c.cancellation(ctx), time.Until(c.deadline), api.EncodeRequestID(nil, id), o)
	switch {
	case r.Code == api.CodeLargeReply: // the write has been applied since
	case r.Code != "" && c.Operation.Read:
		return status, c.readError(r.Code, o)
	case r.Code != "":
		return status, c.UnknownOutcome("The idempotency key is fenced, but the node could not check " +
			"whether its write was applied earlier.")
	case statusIn(r.Reply).State == api.FateForgotten:
		return api.FateForgotten, nil
	}
	return status, nil
}

// confirmFenced returns the error of a write that was refused as fenced. That is refusal, unless an
// earlier copy of the write may have been applied.
func (c *Call) confirmFenced(ctx context.Context, refusal *Error) *Error {
	status, e := c.checkExpiry(ctx, c.identity.RequestID(), api.FateFenced, c.Result.Index)
	switch {
	case e != nil:
		return e
	case status == api.FateFenced:
		return refusal
	}
	e = Errorf(api.CodeReplyForgotten, "The Idempotency-Key %s is fenced, and is older than the "+
		"stored replies. Whether an earlier attempt was applied is no longer known.",
		words.Quote(c.identity.Key))
	e.Outcome = Unknown
	e.RetrySafe = true
	return e.Advise("Read the state to check whether it was applied. To apply it again, use a new key.")
}
