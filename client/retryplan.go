package client

import "time"

// These are the time limits of a call, with figures for a timeout of 10 s and three endpoints. All
// count from the end of any wait that the call has asked for.
//
// An attempt is silent if it shows no sign of life for its share of the remaining time: 3.3 s for
// the first attempt, and 2.2 s for the second. The call then moves on to the next endpoint. The
// node may only be slow, so the handling of the silent attempt depends on the call:
//
//   - A read, a write with an identity, and a fence are hedged. The attempt stays open for all
//     10 s, and the first answer counts. Signs of life put the hedge off until 6 s at most, unless
//     the transfer will finish by 10 s at the rate of the last 2 s. That is checked again at 8 s.
//   - Any other call that may be retried is exclusive. Its attempt is cancelled once another node
//     is ready for it, and times out after 6 s unless it is large.
//   - A call that may not be retried, or that waits at its node without a limit, is never silent.
//
// Transferred bytes are a sign of life. So is the answer to a probe, which is a status request to
// the same node. Probes begin after 1.7 s if another attempt would be costly: for a large or
// exclusive call, or if the budget for hedges is empty. With an empty budget, the call moves on
// only from a silent node, and not from one that is merely slow.

// attemptPlan has the time limits of an attempt.
type attemptPlan struct {
	wait      time.Duration // how long the request asks the node to block
	timeout   time.Duration // how long the attempt may last, in addition to wait
	silence   time.Duration // how long it may show no sign of life, once wait is over
	roundTrip time.Duration // the round trip to the node; the node's timeout is that much shorter

	checkAt    time.Time     // see retryLoop.checkTransfer
	checkEvery time.Duration // 0: the attempt is never overdue

	// awaitsRefusal keeps the attempt open at a node without a leader, until that node refuses it.
	// Cancelling the attempt would leave its outcome unknown.
	awaitsRefusal bool
	isInline      bool // the attempt runs on the caller's goroutine, with no other attempt open
}

// unlimited is a duration that no call reaches.
const unlimited = 100 * 365 * 24 * time.Hour

const (
	// shortestShare is the minimum time that one endpoint gets before the next one is tried. If less
	// than twice that time is left, the minimum is half of the remaining time.
	shortestShare = time.Second
	// shortestAttempt is the minimum time needed for another attempt after a node has refused the
	// call. An attempt that is cut short would turn that known outcome into an unknown one.
	shortestAttempt = 100 * time.Millisecond
	// probeRoundTrips is the minimum attemptPlan.silence of an attempt that may be probed, in round
	// trips to its node. The probe gets only half of that time, and may have to open a TLS connection
	// first.
	probeRoundTrips = 8
)

// fairShare returns how long one of n endpoints may be silent, given the time left for the call. An
// endpoint that hangs must leave time for the others. A single endpoint counts as two, because
// there may be several nodes behind it.
func fairShare(left time.Duration, n int) time.Duration {
	n = max(n, 2)
	return max(left/time.Duration(n), min(shortestShare, left/2), min(shortestAttempt, left))
}

// mayHedge reports whether a call may be open at two nodes at once. A membership change must not
// be, because its key only names the request, and does not deduplicate it. Nor may an operation of
// a Caller, because the client cannot tell whether it blocks.
func (k *call) mayHedge() bool {
	if k.byName {
		return false
	}
	return !k.write || k.isFence || !k.idempotent && (k.key != "" || k.session != nil)
}

func (k *call) isLarge() bool { return len(k.body) > largeBodyBytes }

// isCostlyToResend reports whether a second copy of the request would compete with the first for
// bandwidth, or would require cancelling the first.
func (k *call) isCostlyToResend() bool { return k.isLarge() || !k.mayHedge() }

// planConnect returns the time limits for connecting to an endpoint.
func (c *Client) planConnect(e *endpoint, left time.Duration) attemptPlan {
	share := fairShare(min(left, c.timeout), c.pool.size())
	if c.local != nil {
		return attemptPlan{timeout: share, silence: share, isInline: true}
	}
	if c.pool.hasUntriedSibling(e) {
		share = min(share, shortestShare)
	}
	return attemptPlan{timeout: left, silence: share}
}

// planRequest returns the time limits for sending the request to an endpoint now.
func (l *retryLoop) planRequest(e *endpoint) attemptPlan {
	c, k := l.client, l.call
	p := attemptPlan{silence: unlimited, isInline: c.local != nil}
	left := min(timeLeft(l.ctx), c.maxAttempt(k))
	if !k.known.IsZero() {
		left = min(left, time.Until(k.known))
	}
	// Only the first open request waits: it has used up the wait before a hedge begins.
	if k.longPoll.wait > 0 && l.openRequests() == 0 {
		p.wait = k.longPoll.waitFor(left, c.timeout)
		left -= p.wait
	}
	endpoints, retention, roundTrip := c.pool.conditions(e)
	share := fairShare(left, endpoints)
	silence := share
	if k.isCostlyToResend() {
		silence = max(share, probeRoundTrips*roundTrip)
	}
	p.timeout = left
	switch {
	case k.waits || !k.repeatable():
	case p.isInline: // An in-process node does not hang by itself, so a timeout is enough.
		p.timeout = share
	case k.mayHedge():
		p.silence = silence
		afterWait := l.deadline().Sub(l.history.began) - k.longPoll.wait
		overdue := max(share, left-max(left, afterWait)/5*2)
		p.checkEvery = max(overdue/3, time.Millisecond)
		p.checkAt = time.Now().Add(p.wait + overdue - p.checkEvery)
	case k.isLarge():
		p.silence = silence
	// The attempt needs a timeout of its own, because the node may answer probes while this connection
	// is dead.
	default:
		p.silence = silence
		p.timeout = max(share, left/5*3, min(left, l.minAttempt()))
		p.awaitsRefusal = k.write
	}
	// If another attempt may be applied, this one must time out before the cluster forgets the key.
	if k.key != "" && retention > p.wait+p.silence {
		p.timeout = min(p.timeout, retention-p.wait)
	}
	p.roundTrip = min(roundTrip, p.timeout/2)
	return p
}

// refusalTime estimates how long a node would take to refuse a further attempt, from the duration
// of the refused attempt a. It leaves out the time for which the node held the request on purpose,
// because the node holds a request with a shorter timeout for less time.
func refusalTime(a *attempt) time.Duration {
	took := time.Since(a.began)
	held := a.wait + nodeTimeout(a.timeout-a.roundTrip)
	switch code := a.err.Code; {
	case a.isInline:
		return 0
	case took >= held:
		return took - held
	case a.call.isLarge():
		return took
	case a.wait > 0, code == codeNoLeader, code == codeNotReady, code == codeDraining:
		return 0
	}
	return took
}
