package gateway

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/node"
)

// A blocking call, such as a pop of an empty stack, waits in the node's wait queue (package host).
// It enters the log only when it can proceed. While it waits, it holds no memory for its reply.

// MaxWait is the longest time for which a call may block (Call.Wait).
const MaxWait = 24 * time.Hour

// lastAttemptMargin is the time that a service's blocking write must have left before its deadline
// to be proposed to the log. Without this margin, the write that has waited longest, which is often
// about to time out, could dequeue an item whose reply never reaches the client.
const lastAttemptMargin = 200 * time.Millisecond

// blocks reports whether the call may wait until its operation is ready.
func (c *Call) blocks() bool {
	return c.Operation.Waits && (c.Wait > 0 || c.Operation.Probe == nil && c.Operation.Empty == nil)
}

// wait runs a blocking call.
func (c *Call) wait(ctx context.Context) {
	if !c.passesChecks(ctx) {
		return
	}
	c.chargeAwaitedNames()
	release, e := c.ReserveWait()
	if e != nil {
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
		c.waitForStreamEntries(ctx)
	case c.Operation.Read:
		c.waitToRead(ctx)
	default:
		c.waitToWrite(ctx)
	}
}

// chargeAwaitedNames counts the names that a blocking pop or reserve waits on against the memory of
// its connection. The memory reserved for the request body cannot cover them, because it is
// released during the wait. Redis commands are skipped, because that protocol accounts for this
// memory itself.
func (c *Call) chargeAwaitedNames() {
	const waitQueueBytes = 256 // the memory that one name takes in the wait queue
	if conn, op := c.caller.Conn, c.Operation; conn != nil && op.Probe != nil && !op.Pipelined {
		names := inputCopies*len(c.Encoded) + waitQueueBytes*len(c.awaitedNames())
		c.smallBody = max(c.smallBody, int64(names))
		conn.holdPayload(c.smallBody)
	}
}

// waitForValue runs a blocking pop or reserve of the store. It waits for up to Call.Wait until the
// stack has a value.
func (c *Call) waitForValue(ctx context.Context) {
	c.bodyClaim = 0 // the body held only options, and is no longer needed
	until := time.Now().Add(c.Wait)
	a := c.blockOnNames(ctx, until)
	for c.needsEscalation(a) {
		// A value was ready, but the attempt exceeded a limit. Resubmit it with higher limits, and
		// without blocking. If another caller has taken the value meanwhile, go back to waiting.
		a.Request.Try = true
		c.escalate(ctx, a)
		if a.Result.Code != api.CodeMustWait {
			break
		}
		a.Release()
		a = c.blockOnNames(ctx, until)
	}
	defer a.Release()
	switch {
	case a.Result.Code == api.CodeExpired && ctx.Err() != nil:
		c.Fail(c.cancelledError())
	case a.Result.Code == api.CodeMustWait:
		c.submitted = false
		c.probe(ctx)
	default:
		c.recoverDuplicate(ctx, a)
		c.resolve(ctx, a)
	}
}

// waitForStreamEntries runs a blocking read of the store, such as XREAD on a stream. It waits for
// up to Call.Wait until the read finds something.
func (c *Call) waitForStreamEntries(ctx context.Context) {
	c.bodyClaim = 0
	until := time.Now().Add(c.Wait)
	for {
		a := c.blockOnNames(ctx, until)
		foundNothing := false
		switch {
		case a.Code() == api.CodeExpired && ctx.Err() != nil:
			c.Fail(c.cancelledError())
		case a.Code() == api.CodeMustWait:
			c.execute(ctx) // the wait has timed out; read once more, because this node may be stale
		default:
			// If the reply was too large, escalate repeats the read. The stream entries may have been
			// deleted by then, and in that case the call waits again.
			c.escalate(ctx, a)
			c.resolve(ctx, a)
			foundNothing = c.Err == nil && c.Operation.Empty(c.Result.Reply)
		}
		a.Release()
		if !foundNothing {
			return
		}
		c.Result = Result{}
	}
}

// blockOnNames submits an attempt that blocks until one of the call's stacks or keys is ready, or
// until the given time. When the attempt has finished, blockOnNames restarts the call's timeout and
// returns the attempt, which does not block if it is resubmitted. The caller must release it.
func (c *Call) blockOnNames(ctx context.Context, until time.Time) *node.Attempt {
	c.claim().Release()
	a := c.newAttempt()
	a.Wait = c.waitOptionsForNames(until)
	if onWake := c.protocol.OnWake; onWake != nil && a.Read == nil {
		a.Wait.Admit = func(operation.Ask) api.Code { return onWake() }
	}
	c.gateway.node.Submit(ctx, a)
	a.Wait = nil
	c.deadline = time.Now().Add(c.timeout)
	return a
}

// waitOptionsForNames returns the options for blocking on the call's names until the given time.
func (c *Call) waitOptionsForNames(until time.Time) *api.Wait {
	queues := operation.QueueNames(operation.DatabaseOf(c.Encoded), c.awaitedNames())
	w := &api.Wait{
		Names: queues, Class: c.Operation.WaitClass, AtMostMs: milliseconds(time.Until(until)),
		TimeoutMs: max(1, milliseconds(c.timeout)), EndIfCutOff: !c.caller.InProcess,
		CutOffMs: milliseconds(c.protocol.OutageTolerance),
		GraceMs:  milliseconds(c.protocol.WithdrawAfter),
		Pausable: c.Operation.Pausable, OnSleep: c.protocol.OnSleep,
	}
	if c.Operation.WaitGroup != nil {
		w.Group = c.Operation.WaitGroup(c.Encoded)
	}
	if c.Operation.MayAttemptEarly != nil {
		w.Early = c.Operation.MayAttemptEarly(c.Encoded)
	}
	return w
}

// awaitedNames returns the names on which the call waits.
func (c *Call) awaitedNames() []string {
	if c.Operation.Awaited != nil {
		return c.Operation.Awaited(c.Encoded)
	}
	return c.Operation.Names(c.Encoded)
}

// probe finishes a blocking pop or reserve that timed out without being written to the log. The
// stack looked empty on this node, whose state may be stale, so probe checks with a linearizable
// read. If the stack has a value after all, probe runs the pop or reserve.
func (c *Call) probe(ctx context.Context) {
	names := c.awaitedNames()
	if c.Operation.WaitGroup != nil {
		names = append(names, c.Operation.WaitGroup(c.Encoded))
	}
	query, found := c.Operation.Probe(names)
	query = append(operation.AppendDatabase(nil, operation.DatabaseOf(c.Encoded)), query...)
	r := c.gateway.query(c.cancellation(ctx), time.Until(c.deadline), query, api.ReadOptions{})
	e := c.resolveRead(&r)
	switch {
	case e != nil:
		c.Fail(e)
	case found(r.Reply) && !c.isHeldBack(ctx): // a value has arrived after all
		c.Result = Result{}
		if c.protocol.OnWake != nil {
			if refusal := c.protocol.OnWake(); refusal != "" {
				c.Fail(c.Refusal(refusal))
				return
			}
		}
		c.execute(ctx)
	}
}

// isHeldBack reports whether a reserve cannot take the jobs that are in its queue, because the
// queue is paused or at a limit. Without this check, each of a worker's waits on such a queue would
// end with a write that takes nothing.
func (c *Call) isHeldBack(ctx context.Context) bool {
	if !c.Operation.Pausable {
		return false
	}
	o := api.ReadOptions{Kind: api.WaitQuery}
	r := c.gateway.query(c.cancellation(ctx), time.Until(c.deadline), c.Encoded, o)
	return r.Code == "" && !api.Ready(r.Reply)
}

// waitToWrite runs a blocking write of a service.
func (c *Call) waitToWrite(ctx context.Context) {
	var refused *operation.Refusal
	admit := func(ask operation.Ask) api.Code { // runs in the node's loop, before each attempt
		if op := c.Operation; op.Admit != nil { // a member may have been downgraded during the wait
			refused = op.Admit(c.Encoded, ask)
			if refused != nil {
				return api.CodeNeedsUpgrade
			}
		}
		if bytes := c.predictedClaim(); bytes > 0 && !c.claim().Try(bytes) {
			return api.CodeLargeReply
		}
		return ""
	}
	a := c.newAttempt()
	defer a.Release()
	a.Request.Try = true
	for {
		if c.predictedClaim() > 0 {
			// Memory for a large reply is already reserved. Try without blocking first, because waiting
			// releases that memory.
			a.Wait = nil
			c.resubmit(ctx, a)
			if a.Result.Code != api.CodeMustWait {
				break
			}
		}
		c.holdReply(0)
		a.Wait = c.strictWaitOptions(min(lastAttemptMargin, c.timeout/3))
		a.Wait.Admit = admit
		c.gateway.node.Submit(ctx, a)
		if a.Result.Code != api.CodeLargeReply {
			break
		}
		if e := c.claimPredictedReply(ctx); e != nil {
			c.Fail(e)
			return
		}
	}
	c.recoverDuplicate(ctx, a)
	switch {
	case a.Result.Code == api.CodeNeedsUpgrade && refused != nil:
		c.submitted = false
		c.Fail(refusalError(refused))
	case a.Result.Outcome == api.NotApplied && a.ID == (node.WriteID{}):
		c.submitted = false
		c.Fail(c.waitError(ctx, a.Result.Code))
	default:
		c.resolve(ctx, a)
	}
}

// waitToRead runs a blocking read of a service.
func (c *Call) waitToRead(ctx context.Context) {
	for {
		a := c.newAttempt()
		a.Wait = c.strictWaitOptions(0)
		c.gateway.node.Submit(ctx, a)
		if code := a.Read.Result.Code; code != "" && code != api.CodeLargeReply {
			a.Release()
			c.Fail(c.waitError(ctx, code))
			return
		}
		a.Wait = nil
		c.escalate(ctx, a)
		c.resolve(ctx, a)
		a.Release()
		// The state may have changed between the end of the wait and the read, if the read was retried
		// with a higher reply limit, or ran at the leader. If the read is no longer ready, wait again.
		if c.Err == nil || c.Err.Refused || c.Err.Code != CodeNotReady {
			return
		}
		c.Result = Result{}
		c.Err = nil
		c.holdReply(0)
	}
}

// strictWaitOptions returns the options for blocking until the call's deadline. The node does not
// start to execute the call if less than margin remains before the deadline.
func (c *Call) strictWaitOptions(margin time.Duration) *api.Wait {
	return &api.Wait{
		AtMostMs: milliseconds(time.Until(c.deadline) - margin), TimeoutMs: max(1, c.remainingMs()),
		Strict: true, AbortOnCancel: c.caller.InProcess,
		EndIfCutOff: !c.caller.InProcess && c.Options.Consistency == api.Linearizable,
	}
}

// waitError returns the error for a service's blocking call that ended without being executed. code
// is the reason that the node gave.
func (c *Call) waitError(ctx context.Context, code api.Code) *Error {
	waited := code == api.CodeExpired || code == api.CodeMustWait
	switch {
	case waited && ctx.Err() == context.DeadlineExceeded:
		// The timer of an in-process caller has fired before the node's timer.
	case ctx.Err() != nil:
		return c.cancelledError()
	case code != api.CodeMustWait:
		return c.Refusal(code)
	}
	if s, ok := c.gateway.LocalStatus(); !ok || s.LeaderID == 0 {
		return c.Refusal(api.CodeNoLeader)
	}
	return Errorf(CodeNotReady, "The operation %s did not become ready before the timeout.",
		c.Operation.Name)
}

// cancelledError returns the error for a blocking call whose context ended before its execution.
func (c *Call) cancelledError() *Error {
	if c.Revoked() {
		return revoked()
	}
	return NewError(api.CodeExpired, "The client closed or half-closed the connection while the "+
		"request was waiting, so the request was cancelled and had no effect.")
}
