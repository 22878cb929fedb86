package client

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"
)

// upgradeTimeout is how long a call retries after needs_upgrade, in case a rollout is just
// finishing. The last node to be upgraded announces its new release to the others within that time.
const upgradeTimeout = 1500 * time.Millisecond

// longSilence is the time without an answer after which an endpoint is suspect. If an attempt fails
// after that long, its connection may have died. If the call ends after that long, the next call
// begins at another endpoint.
const longSilence = 500 * time.Millisecond

// handle applies the result of an attempt that has ended.
func (l *retryLoop) handle(a *attempt) {
	l.open = slices.DeleteFunc(l.open, func(open *attempt) bool { return open == a })
	if !a.sends {
		l.notBefore = time.Time{}
	}
	if a.isCharged && (a.err == nil || a.err.Code != CodeUnreachable) {
		l.hedges++
	}
	l.client.pendingCopies.add(a)
	if a.err != nil && l.caller.Err() != nil {
		<-l.ctx.Done() // the attempt may have noticed the caller's cancellation before l.ctx did
	}
	switch {
	case l.hasSucceeded():
		if a.reply.stream != nil {
			a.reply.stream.Close()
		}
	case a.replaced, l.panicked.Load() != nil:
	case a.err == nil && a.sends:
		l.client.pool.succeeded(a.endpoint, time.Since(a.began))
		l.decisive = a
		if l.call.transfer != nil {
			*l.call.transfer = a.transferTime()
		}
	case a.err == nil:
		if !time.Now().Before(l.leaveAllAt()) {
			l.connected = a
		}
	case a.err.hasNoConnection && !a.mayDial:
		l.reconnect = a.endpoint
	default:
		l.record(a)
		l.handleFailure(a)
	}
}

// record adds the error of an attempt to the history of the call.
func (l *retryLoop) record(a *attempt) {
	c, err := l.client, a.err
	if a.abandoned && err.Status == 0 {
		err.Detail = unreached(a.endpoint.url, a.sends, context.DeadlineExceeded).Detail
	}
	c.pool.attribute(err, a.endpoint)
	ctx := l.ctx
	// The loop had already moved on from this attempt, so do not blame its error on the end of the
	// call.
	if a.isLeft {
		ctx = context.Background()
	}
	l.history.note(ctx, err)
	if a.responding.Load() && hasEnded(l.ctx) {
		l.history.wasReceiving = true
	}
	if l.history.mayBeApplied {
		l.call.startRetryWindow(a.began, c.Retention())
	}
	if a.sends && err.Status != 0 {
		l.slowestRefusal = max(l.slowestRefusal, refusalTime(a))
	}
	// A node that is cut off holds a request for a while, and then fails it. So drop the idle
	// connections after a late failure: behind a load balancer, only a new connection can lead to
	// another node.
	held := time.Since(a.began) - a.wait
	isUnavailable := err.Status >= http.StatusBadGateway && err.Status <= http.StatusGatewayTimeout
	hasFailedLate := isUnavailable && held >= min(longSilence, a.timeout/2)
	if !a.isLeft && (hasFailedLate || err.Status == 0 && held >= longSilence) {
		c.dropIdleConnections(a.endpoint)
	}
}

// handleFailure decides how the call goes on after an attempt has failed.
func (l *retryLoop) handleFailure(a *attempt) {
	c, err := l.client, a.err
	switch {
	case err.Refused:
		c.pool.succeeded(a.endpoint, time.Since(a.began))
		l.stopAfter(a)
		return
	case err.isFinal(): // a node's decision counts, even if the call has ended meanwhile
	case c.localHasStopped():
		closed := *l.history.cause
		closed.Closed = true
		l.stop(&closed)
		return
	case err.Status == 0 && (a.abandoned || a.isLeft && l.ctx.Err() != nil):
		return
	case l.ctx.Err() != nil:
		if err.Status == 0 && time.Since(a.began) >= longSilence {
			c.pool.turnFrom(a.endpoint)
		}
		return
	}
	awaitsUpgrade := err.Code == codeNeedsUpgrade && c.awaitsUpgrade(&l.history)
	switch decide(l.call, err, awaitsUpgrade) {
	case keepWaiting:
		err.retryAfter = 0
		l.keepWaiting()
	case dropEndpoint:
		l.rotation.drop(a.endpoint)
	case endCall:
		l.stopAfter(a)
	}
	l.rotation.failed(a.endpoint, err)
}

// keepWaiting prepares the immediate retry of an operation that has blocked at its node. Such
// retries go on for as long as the caller waits. Each attempt may leave an entry in the log, so
// further attempts ask the node for a long wait.
func (l *retryLoop) keepWaiting() {
	c, k := l.client, l.call
	hadWaited := k.waits
	k.waits = true
	l.backoff = minBackoff
	if _, limited := l.caller.Deadline(); limited {
		for _, a := range l.open {
			a.abandon()
		}
		l.cancel()
		l.ctx, l.cancel = c.limit(l.caller, &l.history, max(c.timeout, waitPart))
	}
	// The node answered just before the deadline. Stop, or one more write would go into the log in the
	// short time that is left.
	if hadWaited && k.write && timeLeft(l.ctx) < 3*shortestAttempt {
		l.stop(nil)
	}
}

// stopAfter ends the call with the error of attempt a, at once if that error holds for all
// attempts. Otherwise a write counts as not applied only if all its attempts are refused. So if
// another attempt is still open, the loop waits for its answer, until it has run twice as long as a
// did.
func (l *retryLoop) stopAfter(a *attempt) {
	l.decisive = cmp.Or(l.decisive, a)
	if holdsForAllAttempts(l.call, a.err) {
		l.final = a.err
		l.stop(a.err)
		return
	}
	var until time.Time
	for _, open := range l.open {
		if open.sends {
			until = open.began.Add(2 * time.Since(a.began))
		}
	}
	l.stopAndAwait(a.err, until)
}

// stop fails the call with err, or with a timeout if err is nil. It does not replace an earlier
// final error.
func (l *retryLoop) stop(err *Error) { l.stopAndAwait(err, time.Time{}) }

// stopAndAwait is like stop, but an open request may still succeed until awaitUntil.
func (l *retryLoop) stopAndAwait(err *Error, awaitUntil time.Time) {
	l.stopped = true
	l.awaitUntil = awaitUntil
	l.final = cmp.Or(l.final, err)
}

// result returns the result of the call, after all attempts have ended.
func (l *retryLoop) result() (reply, *Error) {
	switch {
	case l.hasSucceeded():
		return l.decisive.reply, nil
	case l.final != nil:
		return reply{}, l.history.verdict(*l.call, l.final)
	case l.history.cause == nil && l.allBusy != nil:
		l.history.note(l.ctx, l.allBusy)
	case l.history.cause == nil: // the time ended between connecting and sending
		e := unreached("", false, context.DeadlineExceeded)
		e.Detail = "The call ended before the request could be sent."
		l.history.note(l.ctx, e)
	}
	return reply{}, l.history.giveUp(l.ctx, *l.call)
}
