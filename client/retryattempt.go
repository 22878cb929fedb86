package client

import (
	"context"
	"time"
)

// attempt is one step of a call at one endpoint. It either connects, which sends nothing of the
// call, or sends the request. While it runs, only the retry loop may use the second group of
// fields, and only the attempt's goroutine the third.
type attempt struct {
	activity
	attemptPlan
	call     *call
	body     []byte // the call's, with the wait of this attempt
	url      string
	endpoint *endpoint // nil if url is not in the pool
	sends    bool
	mayDial  bool            // the request may open a connection: the node was just identified
	ctx      context.Context // of its goroutines

	cancel    context.CancelFunc
	sample    transferSample
	isHedge   bool // it began beside an open request
	isCharged bool // as a hedge, it counts against the budget
	isProbed  bool
	isOverdue bool // it shows signs of life, but no prospect of a result in time
	isLeft    bool // the loop has moved on from it, and has marked its endpoint
	abandoned bool // the loop has cancelled it

	sent     *responseBody // the connection of a plain request
	reply    reply
	err      *Error
	replaced bool // a lookup has replaced the endpoint by those of its addresses
}

// newAttempt returns an attempt that begins now. e may be nil.
func newAttempt(k *call, url string, e *endpoint, plan attemptPlan) *attempt {
	a := &attempt{call: k, body: k.body, url: url, endpoint: e, attemptPlan: plan}
	a.began = time.Now()
	if k.longPoll.wait > 0 {
		a.body = k.longPoll.content(plan.wait)
	}
	return a
}

// silentAt returns the time at which the attempt has shown no sign of life for too long.
func (a *attempt) silentAt() time.Time {
	quietSince := time.Duration(a.last.Load())
	if !a.responding.Load() {
		quietSince = max(quietSince, a.wait)
	}
	return a.began.Add(quietSince + a.silence)
}

// leaveAt returns the time from which the call turns to another endpoint.
func (a *attempt) leaveAt() time.Time {
	if a.isOverdue {
		return a.began
	}
	return a.silentAt()
}

// probeAt returns the time at which a probe must begin, to be answered before silentAt.
func (a *attempt) probeAt() time.Time { return a.silentAt().Add(-a.silence / 2) }

// isReceiving reports whether a successful response has begun, and its bytes still move.
func (a *attempt) isReceiving() bool {
	return a.responding.Load() && time.Now().Before(a.silentAt())
}

// deadline returns the time at which the attempt times out.
func (a *attempt) deadline() time.Time { return a.began.Add(a.wait + a.timeout) }

// abandon cancels the attempt, although its call goes on. Its result still arrives.
func (a *attempt) abandon() {
	a.abandoned = true
	a.cancel()
}

// connect identifies the node at the attempt's endpoint, which leaves an idle connection to it. If
// lookup is not nil, it receives the result of Client.resolve for the endpoint.
func (c *Client) connect(ctx context.Context, a *attempt, lookup <-chan bool) {
	if lookup != nil {
		var useKnownAddress <-chan time.Time
		if a.endpoint.address != "" {
			useKnownAddress = time.After(slowLookup)
		}
		select {
		case a.replaced = <-lookup:
		case <-useKnownAddress:
		case <-ctx.Done():
		}
	}
	if a.replaced {
		return
	}
	a.err = c.verifyEndpoint(ctx, a.endpoint, time.Until(a.deadline()))
	if a.err != nil && a.err.lacksMajority && a.call.alone {
		a.err = nil
	}
}
