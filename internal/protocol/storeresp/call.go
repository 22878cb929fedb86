package storeresp

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// do passes a call to the gateway, and carries out its policy. It returns nil, the error for the
// client, or errHangUp.
func (c *conn) do(call *gateway.Call, p policy) *gateway.Error {
	s, began := c.server, time.Now()
	withdraws := p.follows || p.waits
	if p.takes && s.stopping.Load() {
		return c.park()
	} else if withdraws && c.hasAbandoned(0) {
		return errHangUp
	}
	// A client that times out resends its command, which is harmless only for a read.
	c.callOptions.QueuesForMemory = call.Operation.Read
	if p.follows {
		c.callOptions.LateResult = s.returns.follow(call.Encoded)
	}
	if withdraws {
		c.callOptions.WithdrawAfter = stalledClient
	}
	var e *gateway.Error
	woken := false
	switch {
	case p.blocks:
		woken, e = c.doBlocking(call, p)
	case withdraws:
		e = c.attempt(c.departure.watch(c.socket), call, p)
		c.departure.stop()
	default:
		e = call.Do(context.Background())
	}
	switch {
	case e != nil && e.Code == api.CodeDraining && p.takes && s.stopping.Load():
		return c.park()
	case e != nil:
		c.stuck = c.stuck || stopsPipeline(e) && s.failOver()
		return c.replyTo(p, e)
	case !p.follows || !call.Result.Logged:
	case woken && c.socket.hasEnded(), c.hasAbandoned(time.Since(began)):
		s.returns.add(dispatch.PoppedBy(call.Encoded, call.Result.Reply, call.Result.Op))
		return errHangUp
	default:
		c.outbox.track(call)
		c.format.tracksPops = true
	}
	return nil
}

// attempt runs a call, and retries it for as long as its policy asks.
func (c *conn) attempt(ctx context.Context, call *gateway.Call, p policy) *gateway.Error {
	owed := &c.server.returns
	for deadline := time.Now().Add(p.timeout - 2*retryBackoff); ; {
		e := errManyReturns
		if !p.follows || !owed.isFull() {
			e = call.Do(ctx)
		}
		if e != nil && e.Outcome == gateway.Unknown && p.follows {
			owed.following.Add(1)
		}
		if e == nil || !c.retries(p, e) || time.Now().After(deadline) || !sleep(ctx, retryBackoff) {
			return e
		}
	}
}

// doBlocking runs a call that may block, until the client leaves or the node ends the connection.
// It reports whether the call is a write that has slept.
func (c *conn) doBlocking(call *gateway.Call, p policy) (woken bool, e *gateway.Error) {
	c.flush() // an error also ends the connection's reads
	if c.holdBuffers(); c.socket.IsCharged() {
		c.shrink()
	}
	c.socket.SetUploading(false)
	ctx, leave := context.WithCancelCause(context.Background())
	defer leave(nil)
	defer c.socket.readAhead(leave)()
	c.setBlocked(true)
	defer c.setBlocked(false)
	stopDelivery := func() {}
	if c.subscribed.feed != nil {
		stopDelivery = c.deliverWhileBlocked(leave)
	}
	c.callOptions.OutageTolerance = c.server.Wait
	var holder *handover // it has kept the woken write from the log
	c.callOptions.OnSleep = func() { c.inFlight.Store(false) }
	c.callOptions.OnWake = func() (refusal api.Code) {
		woken = true
		if c.server.stopping.Load() || c.socket.killed.Load() {
			return api.CodeDraining
		}
		if holder = c.beginWokenWrite(); holder != nil {
			return api.CodeDraining
		}
		return ""
	}
	waitEnds := time.Now().Add(call.Wait)
	e = c.attempt(ctx, call, p)
	for holder != nil && awaitEnd(ctx, holder) && !c.server.stopping.Load() {
		if holder = c.beginWokenWrite(); holder == nil {
			call.Wait = max(time.Until(waitEnds), time.Millisecond)
			e = c.attempt(ctx, call, p)
		}
	}
	switch stopDelivery(); {
	case e == nil || ctx.Err() == nil:
		return woken, e
	case e.Outcome != gateway.Unknown && context.Cause(ctx) == errBacklog:
		e = gateway.NewError(api.CodeOverload, "More than 32 KiB of commands have waited behind this "+
			"blocking command for 10 s. Send blocking commands on a connection of their own.")
	}
	c.closing = true // the commands behind it are dropped
	return woken, e
}

// awaitEnd reports whether a handover has ended before ctx.
func awaitEnd(ctx context.Context, h *handover) bool {
	select {
	case <-ctx.Done():
	case <-h.lasting.Done():
	}
	return ctx.Err() == nil
}
