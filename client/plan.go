package client

import "time"

// An attempt that shows no sign of life for its share of the call's time is silent, and the call
// moves on to the next endpoint. The node may only be slow, so what becomes of the silent attempt
// depends on the call:
//
//   - A read, or a write with an identity, is hedged as in gRPC. The silent attempt stays open
//     beside the next one, and the first answer counts.
//   - Any other call that may be retried is exclusive. Its silent attempt is cancelled once another
//     node is ready for it.
//   - A call that may not be retried, or that waits at its node without a limit, is never silent.
//
// A second copy of a large request competes with the first for the link, and a cancelled attempt
// loses its progress. So the node of such an attempt is probed, and an answer is a sign of life.

// attemptPlan has the time limits of an attempt.
type attemptPlan struct {
	wait    time.Duration // for which the request asks the node to block
	timeout time.Duration // after the wait, until the attempt fails
	silence time.Duration // after the wait or a sign of life, until the attempt is silent
	probes  bool

	roundTrip time.Duration // see call.roundTrip
}

const (
	// shortestShare is the least time for one endpoint before the next one is asked, unless half of
	// the time that is left is less.
	shortestShare = time.Second
	// shortestAttempt is the least time for another attempt after a node has refused the call. An
	// attempt that is cut short would leave the outcome unknown, where it is clear now.
	shortestAttempt = 100 * time.Millisecond
	// probeRoundTrips is the least silence of a probed attempt, in round trips to its node. A probe
	// has half of that time, and may need a new connection with TLS.
	probeRoundTrips = 8
)

// fairShare returns how long one of n endpoints may be silent. One that hangs must leave time for
// those that answer. A single endpoint counts as two, because there may be several nodes behind it.
func fairShare(left time.Duration, n int) time.Duration {
	n = max(n, 2)
	return max(left/time.Duration(n), min(shortestShare, left/2), min(shortestAttempt, left))
}

// mayHedge reports whether a call may be open at two nodes at once. A change of the members has a
// key only as its name. An operation that is called by name may block, unknown to the client.
func (k *call) mayHedge() bool {
	if k.byName {
		return false
	}
	return !k.write || !k.idempotent && (k.key != "" || k.session != nil)
}

func (k *call) isLarge() bool { return len(k.body) > largeBodyBytes }

// needsProbes reports whether the call leaves only a node that does not answer a probe.
func (k *call) needsProbes() bool { return k.isLarge() || !k.mayHedge() }

// planConnect returns the time limits for connecting to an endpoint.
func (c *Client) planConnect(e *endpoint, left time.Duration) attemptPlan {
	share := fairShare(min(left, c.timeout), c.pool.size())
	if c.local != nil {
		return attemptPlan{timeout: share, silence: share}
	}
	if c.pool.hasUntriedSibling(e) {
		share = min(share, shortestShare)
	}
	return attemptPlan{timeout: left, silence: share}
}

// planRequest returns the time limits for sending k, which is the attempt's copy of the call. It
// sets the wait in k's body.
func (l *retryLoop) planRequest(k *call) (p attemptPlan) {
	c, left := l.client, timeLeft(l.ctx)
	if c.local != nil {
		left = min(left, c.maxLocalShare(k))
	}
	if !k.known.IsZero() {
		left = min(left, time.Until(k.known))
	}
	if k.longPoll.wait > 0 {
		if l.openRequests() == 0 { // an open request has used up the wait
			k.longPoll.attempt(left, c.timeout)
		}
		p.wait = k.longPoll.now
		k.body = k.longPoll.content(p.wait)
		left -= p.wait
	}
	endpoints, retention, roundTrip := c.pool.conditions(k.via)
	share := fairShare(left, endpoints)
	p.timeout = left
	switch {
	case k.waits || !k.repeatable():
		p.silence = 2 * left // never
	case c.local != nil:
		p.timeout = share
		p.silence = 2 * left
	case !k.needsProbes():
		p.silence = share
	default:
		p.probes = true
		p.silence = max(share, probeRoundTrips*roundTrip)
		if !k.isLarge() {
			// The node may answer probes while this connection is dead. The attempt gets over half of the
			// time, and the rest is for the next one.
			p.timeout = max(share, left/5*3, min(left, l.minAttempt()))
		}
	}
	// If another attempt may be applied, this one must time out before the cluster forgets the key.
	if k.key != "" && retention > p.wait+p.silence {
		p.timeout = min(p.timeout, retention-p.wait)
	}
	p.roundTrip = min(roundTrip, p.timeout/2)
	k.roundTrip = p.roundTrip
	return p
}

// refusalTime returns how long another attempt may need to be refused as a was. It leaves out the
// time for which the node held the request on purpose, because a shorter timeout shortens that.
func refusalTime(k *call, a *attempt) time.Duration {
	took := time.Since(a.began)
	held := a.wait + nodeTimeout(a.timeout-a.roundTrip)
	switch code := a.err.Code; {
	case took >= held:
		return took - held
	case k.isLarge():
		return took
	case a.wait > 0, code == codeNoLeader, code == codeNotReady, code == codeDraining:
		return 0
	}
	return took
}
