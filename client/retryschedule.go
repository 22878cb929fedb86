package client

import (
	"context"
	"time"
)

// spareHedges is how many requests of a call may be open beyond one for each endpoint. They go over
// new connections, in case all old ones are dead, or an endpoint is a load balancer.
const spareHedges = 2

// openRequests returns the number of open attempts that have sent the request, or may have.
func (l *retryLoop) openRequests() (n int) {
	for _, a := range l.open {
		if a.sends {
			n++
		}
	}
	return n
}

// leaveAllAt returns the time at which all open requests are silent or overdue.
func (l *retryLoop) leaveAllAt() (at time.Time) {
	for _, a := range l.open {
		if a.sends {
			at = latest(at, a.leaveAt())
		}
	}
	return at
}

// nextAttemptAt returns the time at which the next attempt is due.
func (l *retryLoop) nextAttemptAt() time.Time {
	if n := l.openRequests(); n > 0 && n >= l.client.pool.size()+spareHedges {
		return l.deadline()
	}
	at := l.leaveAllAt()
	if l.connected == nil && l.reconnect == nil && l.notBefore.After(at) {
		return l.notBefore
	}
	return at
}

func (l *retryLoop) deadline() time.Time {
	deadline, _ := l.ctx.Deadline()
	return deadline
}

// advance takes the next step of a call whose open attempts, if any, are all silent or overdue.
func (l *retryLoop) advance() {
	l.markLeft()
	switch {
	case !l.hasTimeForAttempt():
		l.stopAndAwait(nil, l.deadline())
	case l.connected != nil && l.openRequests() > 0 && !l.call.mayHedge():
		for _, a := range l.open {
			a.abandon()
		}
		l.await(l.deadline())
	case l.connected != nil:
		connected := l.connected
		l.connected = nil
		l.send(connected.endpoint, connected.mayDial)
	case l.reconnect != nil:
		e := l.reconnect
		l.reconnect = nil
		l.connect(e, true)
	default:
		l.tryNextEndpoint()
	}
}

// markLeft makes other calls avoid the endpoints of attempts that are silent or overdue.
func (l *retryLoop) markLeft() {
	for _, a := range l.open {
		if a.isLeft || hasEnded(l.ctx) || time.Now().Before(a.leaveAt()) {
			continue
		}
		a.isLeft = true
		l.rotation.failed(a.endpoint, unreached(a.endpoint.url, a.sends, context.DeadlineExceeded))
		l.client.dropIdleConnections(a.endpoint)
		if a.sends {
			l.call.startRetryWindow(a.began, l.client.Retention())
		}
	}
}

// hasTimeForAttempt reports whether enough time is left for another attempt to get its answer. A
// call that has no refusal and no open request keeps trying until its deadline, because an attempt
// that is cut short cannot spoil a known outcome.
func (l *retryLoop) hasTimeForAttempt() bool {
	if l.call.forgotten() {
		return false
	}
	onlyBusy := l.allBusy != nil && l.history.cause == nil && len(l.open) == 0
	if !l.history.refused() && !onlyBusy && l.openRequests() == 0 {
		return true
	}
	return timeLeft(l.ctx) >= l.minAttempt()
}

// minAttempt returns the minimum time for another attempt. With less, the attempt could be cut
// short, and turn a refusal into an unknown outcome.
func (l *retryLoop) minAttempt() time.Duration {
	if l.history.mayBeApplied { // another attempt can only improve the outcome
		return shortestAttempt
	}
	return shortestAttempt + l.slowestRefusal*3/2
}

// tryNextEndpoint begins an attempt at the next endpoint of the round, or ends the round.
func (l *retryLoop) tryNextEndpoint() {
	e, wait := l.rotation.next()
	switch {
	case e == nil:
		l.endRound(wait)
	case l.mustConnect(e):
		l.connect(e, false)
	default:
		l.send(e, false)
	}
}

// mustConnect reports whether e must answer a status request before it gets the call's request.
func (l *retryLoop) mustConnect(e *endpoint) bool {
	pool := &l.client.pool
	switch {
	case !pool.isMember(e):
		return true
	case l.openRequests() > 0 && l.needsProbes():
		// Before a costly resend, wait for e to answer a status request. If the link is only congested,
		// the earlier probe of the silent node is answered first, and the resend is avoided.
		return true
	}
	// While its node answers probes, a request is hedged late or never if it is large or the budget
	// for hedges is empty. A dead connection would stall such a request, so first check a connection
	// that has been idle.
	staysAtNode := l.call.isLarge() || !l.canAffordHedge()
	return staysAtNode && time.Since(pool.answeredAt(e)) >= time.Second
}

// endRound backs off after all endpoints were tried. wait is the time until the next round may
// begin, or negative if no endpoint is left.
func (l *retryLoop) endRound(wait time.Duration) {
	if l.client.rediscover(l.ctx, &l.rotation) {
		return
	}
	if wait < 0 {
		l.stopAndAwait(l.history.cause, l.deadline())
		return
	}
	if l.history.cause == nil && len(l.open) == 0 {
		l.allBusy = allBusy(wait)
	}
	if wait >= timeLeft(l.ctx) { // all nodes' Retry-After delays outlast the call
		l.stopAndAwait(nil, l.deadline())
		return
	}
	l.notBefore = time.Now().Add(wait + jitter(l.backoff))
	l.backoff = min(2*l.backoff, maxBackoff)
	l.rotation.again()
}

// connect begins an attempt that only connects to an endpoint. If mayDial is true, the request that
// follows may open a connection of its own.
func (l *retryLoop) connect(e *endpoint, mayDial bool) {
	c := l.client
	a := newAttempt(l.call, e.url, e, c.planConnect(e, timeLeft(l.ctx)))
	a.mayDial = mayDial
	l.notBefore = a.silentAt()
	var lookup chan bool
	if e.name != "" && !c.pool.wasVerified(e) {
		// The lookup may outlast the attempt, and then finds the address for a later one.
		lookup = make(chan bool, 1)
		ctx := l.ctx
		l.spawn(func() { lookup <- c.resolve(ctx, e, a.timeout) })
	}
	l.start(a, func(ctx context.Context) { c.connect(ctx, a, lookup) })
}

// send begins an attempt that sends the request to an endpoint.
func (l *retryLoop) send(e *endpoint, dials bool) {
	c := l.client
	a := newAttempt(l.call, e.url, e, l.planRequest(e))
	a.sends = true
	a.mayDial = dials
	a.isHedge = l.openRequests() > 0
	a.isCharged = a.isHedge && !l.hasFreeHedge()
	if len(l.open) == 0 && !a.isInline && c.sendQuickly(l.caller, a) {
		l.handle(a)
		return
	}
	l.start(a, func(ctx context.Context) {
		if a.mayDial {
			ctx = mayDial(ctx)
		}
		a.reply, a.err = c.exchange(ctx, a)
	})
}
