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

// allSilentAt returns the time at which all open requests are silent.
func (l *retryLoop) allSilentAt() (at time.Time) {
	for _, a := range l.open {
		if a.sends && a.silentAt().After(at) {
			at = a.silentAt()
		}
	}
	return at
}

// nextAttemptAt returns the time at which the next attempt is due.
func (l *retryLoop) nextAttemptAt() time.Time {
	if n := l.openRequests(); n > 0 && n >= l.client.pool.size()+spareHedges {
		return l.deadline()
	}
	at := l.allSilentAt()
	if l.connected == nil && l.reconnect == nil && l.notBefore.After(at) {
		return l.notBefore
	}
	return at
}

func (l *retryLoop) deadline() time.Time {
	deadline, _ := l.ctx.Deadline()
	return deadline
}

// advance takes the next step of a call whose open attempts, if it has any, are all silent.
func (l *retryLoop) advance() {
	l.markSilent()
	switch {
	case !l.hasTimeForAttempt():
		l.end(nil, l.deadline())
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

// markSilent makes other calls avoid the endpoints of attempts that have fallen silent.
func (l *retryLoop) markSilent() {
	for _, a := range l.open {
		if a.isSilent || time.Now().Before(a.silentAt()) {
			continue
		}
		a.isSilent = true
		l.rotation.failed(a.endpoint, unreached(a.endpoint.url, a.sends, context.DeadlineExceeded))
		l.client.dropIdleConnections(a.endpoint)
		if a.sends {
			l.call.doubted(a.began, l.client.Retention())
		}
	}
}

// hasTimeForAttempt reports whether another attempt can learn its outcome in the time that is left.
// A call without any answer tries until its end, because it has nothing to lose.
func (l *retryLoop) hasTimeForAttempt() bool {
	if l.call.forgotten() {
		return false
	}
	onlyBusy := l.allBusy != nil && l.progress.cause == nil && len(l.open) == 0
	if !l.progress.refused() && !onlyBusy && l.openRequests() == 0 {
		return true
	}
	return timeLeft(l.ctx) >= l.minAttempt()
}

// minAttempt returns the time that an attempt needs, so that a refusal stays a refusal.
func (l *retryLoop) minAttempt() time.Duration {
	if l.progress.doubt { // another attempt can only improve the outcome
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

// mustConnect reports whether an endpoint must answer before it gets the request.
func (l *retryLoop) mustConnect(e *endpoint) bool {
	pool := &l.client.pool
	switch {
	case !pool.isMember(e):
		return true
	case l.call.needsProbes() && l.openRequests() > 0:
		// If the link is only congested, the earlier probe of the silent node is answered first.
		return true
	}
	// A large request is not sent again while its node answers probes, so its connection must work.
	return l.call.isLarge() && l.client.local == nil && !pool.hasJustAnswered(e)
}

// endRound backs off after all endpoints were tried. wait is as rotation.next returns it.
func (l *retryLoop) endRound(wait time.Duration) {
	if l.client.rediscover(l.ctx, &l.rotation) {
		return
	}
	if wait < 0 {
		l.end(l.progress.cause, l.deadline())
		return
	}
	if l.progress.cause == nil && len(l.open) == 0 {
		l.allBusy = allBusy(wait)
	}
	if wait >= timeLeft(l.ctx) { // by its own Retry-After, no node takes the call in time
		l.end(nil, l.deadline())
		return
	}
	l.notBefore = time.Now().Add(wait + jitter(l.backoff))
	l.backoff = min(2*l.backoff, lastPause)
	l.rotation.again()
}

// connect begins an attempt that connects to an endpoint. mayDial is passed on to the request.
func (l *retryLoop) connect(e *endpoint, mayDial bool) {
	c, k := l.client, l.call
	a := &attempt{endpoint: e, mayDial: mayDial, attemptPlan: c.planConnect(e, timeLeft(l.ctx))}
	a.began = time.Now()
	l.notBefore = a.silentAt()
	if c.local != nil {
		c.connect(l.ctx, &k, a, nil)
		l.handle(a)
		return
	}
	var lookup chan bool
	if e.name != "" && !c.pool.wasMet(e) {
		// The lookup may outlast the attempt, and then finds the address for a later one.
		lookup = make(chan bool, 1)
		ctx := l.ctx
		l.goroutines.Go(func() { lookup <- c.resolve(ctx, e, a.timeout) })
	}
	l.background(a, func(ctx context.Context) { c.connect(ctx, &k, a, lookup) })
}

// send begins an attempt that sends the request to an endpoint.
func (l *retryLoop) send(e *endpoint, dials bool) {
	c, k := l.client, l.call
	a := &attempt{endpoint: e, sends: true, mayDial: dials}
	k.via = e
	k.activity = &a.activity
	a.attemptPlan = l.planRequest(&k)
	a.began = time.Now()
	var sent *responseBody
	if len(l.open) == 0 && c.local == nil {
		var answered bool
		if sent, answered = c.sendQuickly(&k, a); answered {
			l.handle(a)
			return
		}
	}
	l.exchange(a, k, sent)
}

// exchange runs an attempt that sends k. If sent is not nil, the request is on that connection.
func (l *retryLoop) exchange(a *attempt, k call, sent *responseBody) {
	c := l.client
	do := func(ctx context.Context) {
		k.caller = ctx
		if a.mayDial {
			ctx = mayDial(ctx)
		}
		if sent != nil {
			a.reply, a.err = c.finishPlain(ctx, &k, sent, a.endpoint.url, a.end())
		} else {
			a.reply, a.err = c.exchange(ctx, k, a.endpoint.url, time.Until(a.end()))
		}
	}
	if c.local != nil { // a node in this process does not hang by itself
		do(l.ctx)
		l.handle(a)
		return
	}
	l.background(a, do)
}
