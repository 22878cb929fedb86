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
	endpoint *endpoint
	sends    bool
	mayDial  bool // the request may open a connection, because the node was just identified
	attemptPlan

	cancel    context.CancelFunc
	isSilent  bool // the loop has moved on from it, and has marked its endpoint
	abandoned bool // the loop has cancelled it

	reply    reply
	err      *Error
	replaced bool // a lookup has replaced the endpoint by those of its addresses
}

// silentAt returns the time at which the attempt has shown no sign of life for too long.
func (a *attempt) silentAt() time.Time {
	quietSince := time.Duration(a.last.Load())
	if !a.responding.Load() {
		quietSince = max(quietSince, a.wait)
	}
	return a.began.Add(quietSince + a.silence)
}

// probeAt returns the time at which a probe must begin, to be answered before silentAt.
func (a *attempt) probeAt() time.Time { return a.silentAt().Add(-a.silence / 2) }

// isReceiving reports whether a successful response has begun, and its bytes still move.
func (a *attempt) isReceiving() bool {
	return a.responding.Load() && time.Now().Before(a.silentAt())
}

// end returns the time at which the attempt times out.
func (a *attempt) end() time.Time { return a.began.Add(a.wait + a.timeout) }

// abandon cancels the attempt, although its call goes on. Its result still arrives.
func (a *attempt) abandon() {
	a.abandoned = true
	a.cancel()
}

// connect identifies the node at the attempt's endpoint, which leaves an idle connection to it. If
// lookup is not nil, it receives the result of Client.resolve for the endpoint.
func (c *Client) connect(ctx context.Context, k *call, a *attempt, lookup <-chan bool) {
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
	a.err = c.meet(ctx, a.endpoint, time.Until(a.end()))
	if a.err != nil && a.err.useless && k.alone {
		a.err = nil
	}
}

// probe asks the node of a quiet attempt for its status, until ctx ends. The answer of a node that
// can serve counts as a sign of life.
func (c *Client) probe(ctx context.Context, a *attempt) {
	for ctx.Err() == nil {
		if wait := time.Until(a.probeAt()); wait > 0 {
			sleep(ctx, wait)
			continue
		}
		if _, err := c.identify(ctx, a.endpoint, time.Until(a.end())); err != nil {
			sleep(ctx, a.silence/2)
			continue
		}
		a.touch()
	}
}
