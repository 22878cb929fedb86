package storeresp

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// runCall passes a call to the gateway, and follows the call's outage policy. It returns nil, the
// error for the client, or errHangUp.
func (c *conn) runCall(call *gateway.Call, p policy) *gateway.Error {
	s := c.server
	began := time.Now()
	endsWithClient := p.putsBack || p.waits
	if p.takesItems && s.stopping.Load() {
		return c.park()
	}
	if endsWithClient && c.hasAbandoned(0) {
		return errHangUp
	}
	// Only a read may wait for memory beyond its timeout. A client that times out resends its command,
	// which would apply a write twice.
	c.callOptions.QueuesForMemory = call.Operation.Read
	if p.putsBack {
		c.callOptions.LateResult = s.returns.follow(call.Encoded)
	}
	if endsWithClient {
		c.callOptions.WithdrawAfter = stalledClient
	}
	var e *gateway.Error
	woken := false
	switch {
	case p.blocks:
		woken, e = c.doBlocking(call, p)
	case p.unsafeToResend, c.mustReply && p.waits:
		e = c.runBeforeResend(call, p, began)
		mayBeApplied := e == nil || e.Outcome == gateway.Unknown
		c.mustReply = c.mustReply || mayBeApplied
	case endsWithClient:
		e = c.runUntilDeparture(call, p, began, 0)
	default:
		e = call.Do(context.Background())
	}
	if e != nil {
		if e.Code == api.CodeDraining && p.takesItems && s.stopping.Load() {
			return c.park()
		}
		c.stuck = c.stuck || stopsPipeline(e) && s.failOver()
		return c.replyTo(p, e)
	}
	if !p.putsBack || !call.Result.Logged {
		return nil
	}

	// The call may have popped items. Put them back if the client has left, and otherwise track them
	// until the reply is written to the socket.
	if woken && c.socket.hasEnded() || c.hasAbandoned(time.Since(began)) {
		s.returns.add(dispatch.PoppedBy(call.Encoded, call.Result.Reply, call.Result.Op))
		return errHangUp
	}
	c.out.outbox.track(call)
	c.format.tracksPops = true
	return nil
}

// runUntilDeparture is like retryThroughOutage, but withdraws the call if its client leaves, or
// after limit, unless that is 0. A withdrawn write is refused if it has not been sent to the log,
// and otherwise has an unknown outcome.
func (c *conn) runUntilDeparture(
	call *gateway.Call, p policy, began time.Time, limit time.Duration,
) *gateway.Error {
	e := c.retryThroughOutage(c.departure.watch(c.socket, limit), call, p, began)
	c.departure.stop()
	return e
}

// retryThroughOutage runs a call. If the policy waits for the end of an outage, it retries a
// refused call until the policy's timeout, counted from began. It never retries a call whose
// outcome is unknown.
func (c *conn) retryThroughOutage(
	ctx context.Context, call *gateway.Call, p policy, began time.Time,
) *gateway.Error {
	lastRetryAt := began.Add(p.timeout - 2*retryBackoff)
	for {
		e := c.doWithoutRetry(ctx, call, p)
		if e == nil || !c.retries(p, e) || time.Now().After(lastRetryAt) {
			return e
		}
		if !ctxtime.Sleep(ctx, retryBackoff) {
			return e
		}
	}
}

// doWithoutRetry runs a call once. It refuses a pop if the node already has too many undelivered
// items to put back.
func (c *conn) doWithoutRetry(ctx context.Context, call *gateway.Call, p policy) *gateway.Error {
	returns := &c.server.returns
	if p.putsBack && returns.isFull() {
		return errManyReturns
	}
	e := call.Do(ctx)
	if p.putsBack && e != nil && e.Outcome == gateway.Unknown {
		returns.following.Add(1)
	}
	return e
}

// doBlocking runs a call that may block, until the client leaves or the node ends the connection.
// It reports whether the call is a write that was woken from the wait queue.
func (c *conn) doBlocking(call *gateway.Call, p policy) (woken bool, e *gateway.Error) {
	c.out.send() // if this fails, the next read of the socket fails too
	c.holdBuffers()
	if c.socket.IsCharged() {
		c.shrink()
	}
	c.socket.SetUploading(false)
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	defer c.socket.readAhead(cancel)()
	c.setBlocked(true)
	defer c.setBlocked(false)
	stopDelivery := func() {}
	if c.subscribed.feed != nil {
		stopDelivery = c.subscribed.deliverWhileBlocked(cancel)
	}
	c.callOptions.OutageTolerance = c.server.Wait
	// A blocked write that is woken during a handover of the master is refused, and retried below.
	// pendingHandover is then a channel that is closed when the write may try again.
	var pendingHandover <-chan struct{}
	c.callOptions.OnSleep = c.gate.Withdraw
	c.callOptions.OnWake = func() (refusal api.Code) {
		woken = true
		if c.server.stopping.Load() || c.socket.killed.Load() {
			return api.CodeDraining
		}
		pendingHandover = c.gate.BeginWoken()
		if pendingHandover != nil {
			return api.CodeDraining
		}
		return ""
	}
	waitEnds := time.Now().Add(call.Wait)
	e = c.retryThroughOutage(ctx, call, p, time.Now())
	for pendingHandover != nil && awaitHandoverEnd(ctx, pendingHandover) &&
		!c.server.stopping.Load() {
		pendingHandover = c.gate.BeginWoken()
		if pendingHandover == nil {
			call.Wait = max(time.Until(waitEnds), time.Millisecond)
			e = c.retryThroughOutage(ctx, call, p, time.Now())
		}
	}
	stopDelivery()
	switch {
	case e == nil || ctx.Err() == nil:
		return woken, e
	case e.Outcome != gateway.Unknown && context.Cause(ctx) == errBacklog:
		e = gateway.NewError(api.CodeOverload, "More than 32 KiB of commands have waited behind this "+
			"blocking command for 10 s. Send blocking commands on a connection of their own.")
	}
	c.closing = true // drop the commands that arrived after the blocking command
	return woken, e
}
