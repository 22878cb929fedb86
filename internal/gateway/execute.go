package gateway

import (
	"cmp"
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

// Do executes the call on the calling goroutine, sets its Result or Err, and returns Err. Cancel
// ctx when the client seems to have disconnected; Caller.InProcess describes the effect.
func (c *Call) Do(ctx context.Context) *Error {
	c.Result, c.Err = Result{}, nil
	if c.blocks() {
		c.wait(ctx)
	} else {
		c.execute(ctx)
	}
	return c.Err
}

// execute runs a call that does not block.
func (c *Call) execute(ctx context.Context) {
	if !c.passesChecks(ctx) {
		return
	}
	s := c.nodeCall()
	c.gateway.node.Submit(c.cancellation(ctx), s)
	c.retry(ctx, s)
	c.recoverDuplicate(ctx, s)
	c.resolve(s)
}

// retry resends a submitted call for as long as the node refuses it for a limit that the gateway
// can lift: the size of its reply (budget.go), or its steps (turns.go). Such an
// attempt has no effect. If retry gives up, it leaves the reason in s as a refusal.
func (c *Call) retry(ctx context.Context, s *api.Call) {
	for {
		refusal := api.CodeLongScript // unless a case below prepares another attempt
		switch code := s.Code(); {
		case code == api.CodeLargeReply:
			refusal = c.raiseReplyLimit(ctx, s)
		case code == api.CodeLongScript:
			if c.awaitLongTurn(ctx) {
				defer c.gateway.turns.end(time.Now()) // once: without MaxReply, it is not a trial
				s.Request.EndTrial()
				refusal = cmp.Or(c.claimLongReply(ctx), c.restartScript())
			}
		case c.foundEntryFull(&s.Result):
			if c.turnWaitLeft() >= 0 {
				refusal = c.restartScript()
			}
		default:
			return
		}
		if refusal != "" {
			s.Refuse(refusal)
			return
		}
		s.TimeoutMs = c.remainingMs()
		c.gateway.node.Submit(c.cancellation(ctx), s)
	}
}

// passesChecks checks the caller's permission, the cluster version and the quota, and reserves
// memory for the reply. If a step fails, it sets the call's error and returns false.
func (c *Call) passesChecks(ctx context.Context) bool {
	e := c.authorize()
	if e == nil {
		e = c.checkVersion(ctx)
	}
	if e == nil {
		e = c.adoptUnscoped(ctx)
	}
	if e == nil && c.refusedAtQuota() {
		e = c.checkQuota(ctx)
	}
	if e == nil {
		e = c.claimPredictedReply(ctx)
	}
	if e != nil {
		c.Fail(e)
	}
	return e == nil
}

// nodeCall converts the call to the api.Call that Node.Submit takes, which is valid until the next
// nodeCall. For a write it also sets c.submitted, because the write may take effect from then on.
func (c *Call) nodeCall() *api.Call {
	op, s := c.Operation, &c.submission
	*s = api.Call{}
	s.Read, s.TimeoutMs = op.Read, c.remainingMs()
	if op.Read {
		s.Query, s.Options = c.Encoded, c.Options
		s.Options.Kind, s.Options.MaxReply = op.QueryKind, api.SmallReply
		return s
	}
	c.submitted = true
	s.Request, s.LateResult = c.request(), c.LateResult
	s.PutsBack = c.PutsBack
	if op.ReturnsValues && !c.ShortReply && c.gateway.hasVersion(api.MaxReplySince) {
		s.Request.MaxReply = api.SmallReply
	} else if op.MayRunLong && c.gateway.clusterVersion.Load() >= api.RefusalsSince {
		// This makes it a trial. In a held cluster, hasVersion would read the status for each write.
		s.Request.BeginTrial()
	}
	return s
}

// request returns the call's write as the log holds it.
func (c *Call) request() api.Request {
	return api.Request{Identity: c.identity, Kind: c.Operation.RequestKind, Command: c.Encoded}
}

// resolve converts the node's result into the call's Result and Err.
func (c *Call) resolve(s *api.Call) {
	var e *Error
	if s.Read {
		e = c.resolveRead(&s.ReadResult)
	} else {
		e = c.resolveWrite(&s.Result, s.ID)
	}
	if e == nil && c.Operation.FormatResult != nil {
		e = c.formatResult()
	}
	c.holdReply(len(c.Result.Reply) + len(c.Result.JSON))
	if e != nil {
		c.Fail(e)
	}
}

func (c *Call) resolveRead(r *api.ReadResult) *Error {
	if r.Code != "" {
		return c.readError(r.Code, c.Options)
	}
	c.Result = Result{
		Reply: r.Reply, Index: r.Index, Op: r.Op, Term: r.Term, StaleMs: r.StaleMs, Queried: true,
		LogTime: r.LogTime, Calendar: r.Calendar, View: r.View,
	}
	return nil
}

func (c *Call) resolveWrite(r *api.Result, id api.RequestID) *Error {
	if !c.hasIdentity() && id != (api.RequestID{}) {
		c.id, c.assigned = "", id
	}
	c.Result = Result{Reply: r.Reply, Index: r.Index, Op: r.Op, Logged: true, Replayed: r.Replayed}
	if r.Outcome != api.Applied {
		return c.writeError(r)
	}
	if c.Operation.RequestKind == api.CommandList && len(r.Reply) == 0 {
		return ResultsWithheld("All commands of the batch were applied, but their results exceed " +
			"32 MiB in total, and were dropped.")
	}
	c.recordReplySize(len(r.Reply))
	return nil
}

// writeError returns the error for a write whose outcome is not api.Applied.
func (c *Call) writeError(r *api.Result) *Error {
	if r.Code == api.CodeNoSpace && refusedInLog(r) {
		return c.quotaError()
	}
	if r.Outcome == api.NotApplied {
		return c.Refusal(r.Code)
	}
	if c.RetriedByID && !c.hasIdentity() && c.assigned.Node != 0 {
		c.SetIdempotencyKey(c.assigned.String()) // it fails only in a session
	}
	return c.UnknownOutcome(c.explainUnknown())
}
