package gateway

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// A blocking call, such as a pop of an empty stack, waits in the node's wait queue (package host).
// It enters the log only when it can proceed. While it waits, it holds no memory for its reply.

// MaxWait is the maximum of Call.Wait.
const MaxWait = 24 * time.Hour

// lastAttempt is a safety margin for a service's blocking write: with less time than this left
// before its deadline, the write is no longer proposed to the log. Otherwise the longest waiter,
// which is often about to time out, could dequeue an item and never receive the reply.
const lastAttempt = 200 * time.Millisecond

// blocks reports whether the call may wait until its operation is ready.
func (c *Call) blocks() bool {
	return c.Operation.Waits && (c.Wait > 0 || c.Operation.Probe == nil && c.Operation.Empty == nil)
}

// wait runs a blocking call.
func (c *Call) wait(ctx context.Context) {
	if !c.passesChecks(ctx) {
		return
	}
	c.chargeNames()
	release, e := c.ReserveWait()
	if e != nil {
		e.AtWaitLimit = true
		c.Fail(e)
		return
	}
	defer release()
	c.waited = true
	ctx, stop := c.UntilRevoked(ctx)
	defer stop()
	switch {
	case c.Operation.Probe != nil:
		c.waitForValue(ctx)
	case c.Operation.Empty != nil:
		c.waitForEntries(ctx)
	case c.Operation.Read:
		c.waitToRead(ctx)
	default:
		c.waitToWrite(ctx)
	}
}

// chargeNames charges the connection for the names on which a call of the store waits, because the
// wait releases the claim on its body. The Redis protocol has its own budget for that.
func (c *Call) chargeNames() {
	const waitQueueBytes = 256 // of each name
	if conn, op := c.caller.Conn, c.Operation; conn != nil && op.Probe != nil && !op.Pipelined {
		names := inputCopies*len(c.Encoded) + waitQueueBytes*len(c.awaited())
		c.smallBody = max(c.smallBody, int64(names))
		conn.holdPayload(c.smallBody)
	}
}

// waitForValue runs a blocking pop or reserve of the store. It waits for up to Call.Wait until the
// stack has a value.
func (c *Call) waitForValue(ctx context.Context) {
	c.bodyClaim = 0 // the body held only options, and is no longer needed
	until := time.Now().Add(c.Wait)
	var s *api.Call
	for {
		c.claim().Release()
		s = c.nodeCall()
		if s.Wait = c.onNames(until); c.OnWake != nil {
			s.Wait.Admit = func(operation.Ask) api.Code { return c.OnWake() }
		}
		c.gateway.node.Submit(ctx, s)
		c.deadline = time.Now().Add(c.timeout)
		if r := &s.Result; r.Code != api.CodeLargeReply && r.Code != api.CodeLongScript &&
			!c.foundEntryFull(r) {
			break
		}
		// The attempt has reached a limit that retry lifts, so try again without blocking. If another
		// caller has taken the value meanwhile, go back to waiting.
		s.Wait, s.Request.Try = nil, true
		if c.retry(ctx, s); s.Result.Code != api.CodeMustWait {
			break
		}
	}
	switch {
	case s.Result.Code == api.CodeExpired && ctx.Err() != nil:
		c.Fail(c.cancelled())
	case s.Result.Code == api.CodeMustWait:
		c.submitted = false
		c.probe(ctx)
	default:
		c.recoverDuplicate(ctx, s)
		c.resolve(s)
	}
}

// waitForEntries runs a blocking read of the store, such as that of a stream. It waits for up to
// Call.Wait until the read finds something.
func (c *Call) waitForEntries(ctx context.Context) {
	c.bodyClaim = 0
	for until := time.Now().Add(c.Wait); ; c.Result = (Result{}) {
		c.claim().Release()
		s := c.nodeCall()
		s.Wait = c.onNames(until)
		c.gateway.node.Submit(ctx, s)
		c.deadline, s.Wait = time.Now().Add(c.timeout), nil
		switch {
		case s.ReadResult.Code == api.CodeExpired && ctx.Err() != nil:
			c.Fail(c.cancelled())
			return
		case s.ReadResult.Code == api.CodeMustWait: // the time is over, but this node may be stale
			c.execute(ctx)
			return
		}
		// A large reply is read again, and its entries may have been deleted by then.
		c.retry(ctx, s)
		if c.resolve(s); c.Err != nil || !c.Operation.Empty(c.Result.Reply) {
			return
		}
	}
}

// onNames returns the options for blocking on the call's names until a time.
func (c *Call) onNames(until time.Time) *api.Wait {
	queues := operation.QueueNames(operation.DatabaseOf(c.Encoded), c.awaited())
	w := &api.Wait{
		Names: queues, Class: c.Operation.WaitClass, AtMostMs: milliseconds(time.Until(until)),
		TimeoutMs: max(1, milliseconds(c.timeout)), EndIfCutOff: !c.caller.InProcess,
		CutOffMs: milliseconds(c.OutlastsOutage), GraceMs: milliseconds(c.WithdrawAfter),
		Pausable: c.Operation.Pausable, OnSleep: c.OnSleep,
	}
	if c.Operation.WaitGroup != nil {
		w.Group = c.Operation.WaitGroup(c.Encoded)
	}
	return w
}

// awaited returns the names on which the call waits.
func (c *Call) awaited() []string {
	if c.Operation.Awaited != nil {
		return c.Operation.Awaited(c.Encoded)
	}
	return c.Operation.Names(c.Encoded)
}

// probe finishes a blocking pop or reserve that timed out without being written to the log. The
// stack looked empty on this node, whose state may be stale, so probe checks with a linearizable
// read. If the stack has a value after all, probe runs the pop or reserve.
func (c *Call) probe(ctx context.Context) {
	names := c.awaited()
	if c.Operation.WaitGroup != nil {
		names = append(names, c.Operation.WaitGroup(c.Encoded))
	}
	query, found := c.Operation.Probe(names)
	query = append(operation.AppendDatabase(nil, operation.DatabaseOf(c.Encoded)), query...)
	r := c.gateway.query(c.cancellation(ctx), time.Until(c.deadline), query, api.ReadOptions{})
	switch e := c.resolveRead(&r); {
	case e != nil:
		c.Fail(e)
	case found(r.Reply): // a value has arrived after all
		c.Result = Result{}
		if c.OnWake != nil {
			if refusal := c.OnWake(); refusal != "" {
				c.Fail(c.Refusal(refusal))
				return
			}
		}
		c.execute(ctx)
	}
}

// waitToWrite runs a blocking write of a service.
func (c *Call) waitToWrite(ctx context.Context) {
	var refused *operation.Refusal
	admit := func(ask operation.Ask) api.Code { // runs in the node's loop, before each attempt
		if op := c.Operation; op.Admit != nil { // a member may have been downgraded during the wait
			if refused = op.Admit(c.Encoded, ask); refused != nil {
				return api.CodeNeedsUpgrade
			}
		}
		if bytes := c.predictedClaim(); bytes > 0 && !c.claim().Try(bytes) {
			return api.CodeLargeReply
		}
		return ""
	}
	s := c.nodeCall()
	s.Request.Try = true
	for {
		if c.predictedClaim() > 0 {
			// Memory for a large reply is already reserved. Try without blocking first, because waiting
			// releases that memory.
			s.Wait, s.TimeoutMs = nil, c.remainingMs()
			if c.gateway.node.Submit(c.cancellation(ctx), s); s.Result.Code != api.CodeMustWait {
				break
			}
		}
		c.holdReply(0)
		s.Wait = c.untilDeadline(min(lastAttempt, c.timeout/3))
		s.Wait.Admit = admit
		if c.gateway.node.Submit(ctx, s); s.Result.Code != api.CodeLargeReply {
			break
		}
		if e := c.claimPredictedReply(ctx); e != nil {
			c.Fail(e)
			return
		}
	}
	c.recoverDuplicate(ctx, s)
	switch {
	case s.Result.Code == api.CodeNeedsUpgrade && refused != nil:
		c.submitted = false
		c.Fail(refusalError(refused, false))
	case s.Result.Outcome == api.NotApplied && s.ID == (api.RequestID{}):
		c.submitted = false
		c.Fail(c.waitError(ctx, s.Result.Code))
	default:
		c.resolve(s)
	}
}

// waitToRead runs a blocking read of a service.
func (c *Call) waitToRead(ctx context.Context) {
	for {
		s := c.nodeCall()
		s.Wait = c.untilDeadline(0)
		c.gateway.node.Submit(ctx, s)
		if code := s.ReadResult.Code; code != "" && code != api.CodeLargeReply {
			c.Fail(c.waitError(ctx, code))
			return
		}
		s.Wait = nil
		c.retry(ctx, s)
		// The read was ready when its wait ended, but it may have run later, on a changed state: after
		// a retry with a higher reply limit, or at the leader. If it is no longer ready, wait again.
		if c.resolve(s); c.Err == nil || c.Err.Refused || c.Err.Code != CodeNotReady {
			return
		}
		c.Result, c.Err = Result{}, nil
		c.holdReply(0)
	}
}

// untilDeadline returns the options for blocking until the call's deadline. The node does not start
// to execute the call if less than margin remains before the deadline.
func (c *Call) untilDeadline(margin time.Duration) *api.Wait {
	return &api.Wait{
		AtMostMs: milliseconds(time.Until(c.deadline) - margin), TimeoutMs: max(1, c.remainingMs()),
		Strict: true, AbortOnCancel: c.caller.InProcess,
		EndIfCutOff: !c.caller.InProcess && c.Options.Consistency == api.Linearizable,
	}
}

// waitError returns the error for a service's blocking call that ended without being executed. code
// is the reason that the node gave.
func (c *Call) waitError(ctx context.Context, code api.Code) *Error {
	switch waited := code == api.CodeExpired || code == api.CodeMustWait; {
	case waited && ctx.Err() == context.DeadlineExceeded:
		// The timer of an in-process caller has fired before the node's.
	case ctx.Err() != nil:
		return c.cancelled()
	case code != api.CodeMustWait:
		return c.Refusal(code)
	}
	if s, ok := c.gateway.LocalStatus(); !ok || s.LeaderID == 0 {
		return c.Refusal(api.CodeNoLeader)
	}
	return Errorf(CodeNotReady, "The operation %s did not become ready before the timeout.",
		c.Operation.Name)
}

// cancelled returns the error for a blocking call whose context ended before it was executed.
func (c *Call) cancelled() *Error {
	if c.Revoked() {
		return revoked()
	}
	return NewError(api.CodeExpired, "The client closed or half-closed the connection while the "+
		"request was waiting, so the request was cancelled and had no effect.")
}
