package gateway

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

// maxRun is the maximum number of calls that are submitted to the node together.
const maxRun = 1024

// Do executes a single call, as Run does for a batch, and returns its error.
func (c *Call) Do(ctx context.Context) *Error {
	c.Result, c.Err = Result{}, nil
	c.gateway.Run(ctx, []*Call{c}, func(*Call) {})
	return c.Err
}

// Run executes the calls of one caller in order. It passes each call to deliver, in the same order,
// as soon as its Result or Err is set. Each call sees the effects of all earlier calls whose
// outcome is known. A call whose Err is already set is delivered without being executed. A failed
// call does not stop the calls after it.
//
// Run calls deliver on the calling goroutine, so deliver may block while it writes to the
// connection. Cancel ctx when the client seems to have disconnected; Caller.InProcess describes the
// effect.
func (g *Gateway) Run(ctx context.Context, calls []*Call, deliver func(*Call)) {
	for len(calls) > 0 {
		done := 1
		if first := calls[0]; first.blocks() {
			began := time.Now()
			first.wait(ctx)
			// The time spent blocked must not count against the later calls' timeouts.
			for _, later := range calls[1:] {
				later.deadline = later.deadline.Add(time.Since(began))
			}
		} else {
			done = g.execute(ctx, calls[:runLength(calls)])
		}
		for _, c := range calls[:done] {
			deliver(c)
		}
		calls = calls[done:]
	}
}

// runLength returns how many calls at the start of calls can be submitted to the node together and
// still take effect in order. They must be all writes, or all reads with the same options.
func runLength(calls []*Call) int {
	first := calls[0]
	if first.Err != nil {
		return 1
	}
	n := 1
	for ; n < min(len(calls), maxRun); n++ {
		c := calls[n]
		// If a write's reply exceeds its limit, the write is refused and resent with a higher limit. A
		// later write that was submitted with it would overtake it, so the group must end here.
		mayBeResent := !first.Operation.Read && calls[n-1].Operation.ReturnsValues
		if mayBeResent || c.Err != nil || c.blocks() || c.Operation.Read != first.Operation.Read ||
			c.Options != first.Options || !c.claimPipelined() {
			break
		}
	}
	return n
}

// execute submits a group of calls to the node together, and returns n >= 1: calls[:n] are
// finished, and the caller must submit the rest again. Calls remain only if a read saw an older
// state than an earlier read in the group did.
func (g *Gateway) execute(ctx context.Context, run []*Call) (done int) {
	submitted := run[0].alone[:0]
	if len(run) > 1 {
		submitted = make([]api.Call, 0, len(run))
	}
	for _, c := range run {
		if c.passesChecks(ctx) {
			submitted = append(submitted, c.nodeCall())
		}
	}
	if len(submitted) > 0 {
		g.node.Submit(run[0].cancellation(ctx), submitted)
	}
	index := uint64(0) // the highest log index that an earlier read in this group has seen
	for i, c := range run {
		if c.Err != nil {
			continue
		}
		s := &submitted[0]
		submitted = submitted[1:]
		if s.Read && s.ReadResult.Code == "" && s.ReadResult.Index < index {
			return i // an earlier read was resent, and saw a newer state than this one
		}
		c.retryLargeReply(ctx, s)
		c.recoverDuplicate(ctx, s)
		c.resolve(s)
		index = max(index, s.ReadResult.Index)
	}
	return len(run)
}

// passesChecks checks the caller's permission, the cluster version and the quota, and reserves
// memory for the reply. If a step fails, it sets the call's error and returns false.
func (c *Call) passesChecks(ctx context.Context) bool {
	if c.Err != nil {
		return false
	}
	e := c.authorize()
	if e == nil {
		e = c.checkVersion(ctx)
	}
	if e == nil {
		e = c.adoptUnscoped(ctx)
	}
	if e == nil {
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

// nodeCall converts the call to the api.Call that Node.Submit takes. For a write it also sets
// c.submitted, because the write may take effect from then on.
func (c *Call) nodeCall() api.Call {
	op := c.Operation
	s := api.Call{Read: op.Read, TimeoutMs: c.remainingMs()}
	if op.Read {
		s.Query, s.Options = c.Encoded, c.Options
		s.Options.Kind, s.Options.MaxReply = op.QueryKind, api.SmallReply
		return s
	}
	c.submitted = true
	s.Request = c.request()
	if op.ReturnsValues && c.gateway.hasVersion(api.MaxReplySince) {
		s.Request.MaxReply = api.SmallReply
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
		LogTime: r.LogTime, View: r.View,
	}
	return nil
}

func (c *Call) resolveWrite(r *api.Result, id api.RequestID) *Error {
	if !c.hasIdentity() && id != (api.RequestID{}) {
		c.id = id.String()
	}
	c.Result = Result{Reply: r.Reply, Index: r.Index, Op: r.Op, Logged: true, Replayed: r.Replayed}
	if r.Outcome != api.Applied {
		return c.writeError(r)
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
	return c.UnknownOutcome(c.explainUnknown())
}
