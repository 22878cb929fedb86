package gateway

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/api"
)

// maxRun is the maximum number of calls that are submitted to the node together.
const maxRun = 1024

// Do runs one call, and returns its error. It is Run for a batch of one.
func (c *Call) Do(ctx context.Context) *Error {
	c.Result, c.Err = Result{}, nil
	c.gateway.Run(ctx, []*Call{c}, func(*Call) {})
	return c.Err
}

// Run executes the calls of one caller in order, and passes each to deliver, in the same order, as
// soon as it has its Result or Err. Each call sees the effects of all earlier calls whose outcome
// is known. A call that already has an error is only delivered. Failures do not stop the batch.
//
// Everything runs on the caller's goroutine, so deliver may block on the connection. ctx ends when
// the client seems to have left: see Caller.InProcess.
func (g *Gateway) Run(ctx context.Context, calls []*Call, deliver func(*Call)) {
	for len(calls) > 0 {
		done := 1
		if first := calls[0]; first.blocks() {
			began := time.Now()
			first.wait(ctx)
			for _, later := range calls[1:] { // a wait does not use up the timeouts of later calls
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

// runLength returns how many calls at the start of a batch can be submitted together without losing
// their order: writes, which the log orders, or reads with the same options.
func runLength(calls []*Call) int {
	first := calls[0]
	if first.Err != nil {
		return 1
	}
	n := 1
	for ; n < min(len(calls), maxRun); n++ {
		c := calls[n]
		// A write that is refused for the size of its reply is sent again. No later write may be in
		// flight then, or it would be applied first.
		mayBeResent := !first.Operation.Read && calls[n-1].Operation.ReturnsValues
		if mayBeResent || c.Err != nil || c.blocks() || c.Operation.Read != first.Operation.Read ||
			c.Options != first.Options || !c.claimPipelined() {
			break
		}
	}
	return n
}

// execute submits a run of calls to the node, and returns how many of them are done. That is at
// least one. The rest are reads that must be repeated to stay in order.
func (g *Gateway) execute(ctx context.Context, run []*Call) (done int) {
	submitted := make([]api.Call, 0, len(run))
	for _, c := range run {
		if c.passesChecks(ctx) {
			submitted = append(submitted, c.nodeCall())
		}
	}
	if len(submitted) > 0 {
		g.node.Submit(run[0].cancellation(ctx), submitted)
	}
	index := uint64(0) // that the previous read reflects
	for i, c := range run {
		if c.Err != nil {
			continue
		}
		s := &submitted[0]
		submitted = submitted[1:]
		if s.Read && s.ReadResult.Code == "" && s.ReadResult.Index < index {
			return i // the previous read was repeated, and has seen a later state than this one
		}
		c.retryLargeReply(ctx, s)
		c.resolve(s)
		index = max(index, s.ReadResult.Index)
	}
	return len(run)
}

// passesChecks runs the permission check and the version gate, and reserves memory for the reply.
// If a step fails, it sets the call's error and returns false.
func (c *Call) passesChecks(ctx context.Context) bool {
	if c.Err != nil {
		return false
	}
	e := c.authorize()
	if e == nil {
		e = c.checkVersion(ctx)
	}
	if e == nil {
		e = c.claimPredictedReply(ctx)
	}
	if e != nil {
		c.Fail(e)
	}
	return e == nil
}

// nodeCall returns the call in the form that the node takes.
func (c *Call) nodeCall() api.Call {
	op := c.Operation
	s := api.Call{Read: op.Read, TimeoutMs: c.remainingMs()}
	if op.Read {
		s.Query, s.Options = c.Encoded, c.Options
		s.Options.Kind, s.Options.MaxReply = op.QueryKind, api.SmallReply
		return s
	}
	c.submitted = true
	s.Request = api.Request{Identity: c.identity, Kind: op.RequestKind, Command: c.Encoded}
	if op.ReturnsValues && c.gateway.hasVersion(api.MaxReplySince) {
		s.Request.MaxReply = api.SmallReply
	}
	return s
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
	}
	return nil
}

func (c *Call) resolveWrite(r *api.Result, id api.RequestID) *Error {
	if !c.hasIdentity() && id != (api.RequestID{}) {
		c.id = id.String()
	}
	c.Result = Result{Reply: r.Reply, Index: r.Index, Op: r.Op, Logged: true, Replayed: r.Replayed}
	switch r.Outcome {
	case api.Applied:
		c.recordReplySize(len(r.Reply))
		return nil
	case api.NotApplied:
		return c.Refusal(r.Code)
	}
	return c.UnknownOutcome(c.explainUnknown())
}
