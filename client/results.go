package client

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// upgradePatience is how long a call waits for a new release that is being rolled out. A node that
// is the last to get it tells the others within that time.
const upgradePatience = 1500 * time.Millisecond

// longSilence is a long time without an answer. If an attempt fails after that, its connection may
// have died. If the caller leaves after that, the next call begins at another endpoint.
const longSilence = 500 * time.Millisecond

// handle applies the result of an attempt that has ended.
func (l *retryLoop) handle(a *attempt) {
	l.open = slices.DeleteFunc(l.open, func(open *attempt) bool { return open == a })
	if !a.sends {
		l.notBefore = time.Time{}
	}
	switch {
	case l.answer != nil:
		if a.reply.stream != nil {
			a.reply.stream.Close()
		}
	case a.replaced:
	case a.err == nil && a.sends:
		l.client.pool.succeeded(a.endpoint, time.Since(a.began))
		l.answer = a
		if l.call.transfer != nil {
			*l.call.transfer = a.transferTime()
		}
	case a.err == nil:
		if !time.Now().Before(l.allSilentAt()) {
			l.connected = a
		}
	case a.err.unmet && !a.mayDial:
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
	if a.isSilent { // it had failed before the end of the call cut it short
		ctx = context.Background()
	}
	l.progress.note(ctx, err)
	if a.responding.Load() && hasEnded(l.ctx) {
		l.progress.wasReceiving = true
	}
	if l.progress.doubt {
		l.call.doubted(a.began, c.Retention())
	}
	if a.sends && err.Status != 0 && c.local == nil {
		l.slowestRefusal = max(l.slowestRefusal, refusalTime(&l.call, a))
	}
	if err.Status == 0 && !a.isSilent && time.Since(a.began) >= a.wait+longSilence {
		c.dropIdleConnections(a.endpoint)
	}
}

// handleFailure decides how the call goes on after an attempt has failed.
func (l *retryLoop) handleFailure(a *attempt) {
	c, err := l.client, a.err
	switch {
	case err.Refused:
		c.pool.succeeded(a.endpoint, time.Since(a.began))
		l.endAfter(a)
		return
	case err.final(): // a node's decision counts, even if the call has ended meanwhile
	case c.localHasStopped():
		closed := *l.progress.cause
		closed.Closed = true
		l.end(&closed, time.Time{})
		return
	case err.Status == 0 && (a.abandoned || a.isSilent && l.ctx.Err() != nil):
		return
	case l.ctx.Err() != nil:
		if err.Status == 0 && time.Since(a.began) >= longSilence {
			c.pool.turnFrom(a.endpoint)
		}
		return
	}
	awaitsUpgrade := err.Code == codeNeedsUpgrade && c.awaitsUpgrade(&l.progress)
	switch decide(&l.call, err, awaitsUpgrade) {
	case keepWaiting:
		err.retryAfter = 0
		l.keepWaiting()
	case dropEndpoint:
		l.rotation.drop(a.endpoint)
	case endCall:
		l.endAfter(a)
	}
	l.rotation.failed(a.endpoint, err)
}

// keepWaiting lets an operation that has blocked go on at once, for as long as its caller waits.
// Each attempt may leave an entry in the log, so the node is now asked to wait for long.
func (l *retryLoop) keepWaiting() {
	c, k := l.client, &l.call
	hadWaited := k.waits
	k.waits = true
	l.backoff = firstPause
	if _, limited := k.caller.Deadline(); limited {
		for _, a := range l.open {
			a.abandon()
		}
		l.cancel()
		l.ctx, l.cancel = c.limit(k.caller, &l.progress, max(c.timeout, waitPart))
	}
	// The node has answered a little early. One more write would go to the log in that moment.
	if hadWaited && k.write && timeLeft(l.ctx) < 3*shortestAttempt {
		l.end(nil, time.Time{})
	}
}

// endAfter ends the call with the error of an attempt. A write counts as not applied only if all
// its attempts are refused, so an open attempt may last twice as long as this one, counted from
// its own start.
func (l *retryLoop) endAfter(a *attempt) {
	if holdsForAllAttempts(&l.call, a.err) {
		l.final = a.err
		l.end(a.err, time.Time{})
		return
	}
	var until time.Time
	for _, open := range l.open {
		if open.sends {
			until = open.began.Add(2 * time.Since(a.began))
		}
	}
	l.end(a.err, until)
}

// end begins no further attempt, and lets the open requests answer until a time. Unless one of them
// succeeds, the call fails with the first err that is not nil, or else because its time is up.
func (l *retryLoop) end(err *Error, awaitUntil time.Time) {
	l.stopped = true
	l.awaitUntil = awaitUntil
	l.final = cmp.Or(l.final, err)
}

// result returns the result of the call, after all attempts have ended.
func (l *retryLoop) result() (reply, *Error) {
	switch {
	case l.answer != nil:
		return l.answer.reply, nil
	case l.final != nil:
		return reply{}, l.progress.verdict(l.call, l.final)
	case l.progress.cause == nil && l.allBusy != nil:
		l.progress.note(l.ctx, l.allBusy)
	case l.progress.cause == nil: // the time ended between connecting and sending
		e := unreached("", false, context.DeadlineExceeded)
		e.Detail = "The call ended before the request could be sent."
		l.progress.note(l.ctx, e)
	}
	return reply{}, l.progress.giveUp(l.ctx, l.call)
}
