package client

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
	"weak"
)

const (
	// The client refreshes its list of members at an interval from this range, so that clients which
	// started together drift apart. A thousand clients send about 22 requests a second.
	minRefreshInterval, maxRefreshInterval = 40 * time.Second, 50 * time.Second
	// refreshTimeout limits the wait for each endpoint during a periodic refresh.
	refreshTimeout = 5 * time.Second
	// refreshLookupTimeout allows for two name servers that are down, at the usual 5 s each.
	refreshLookupTimeout = 12 * time.Second
	// rediscoverInterval is the shortest time between two requests of rediscover to one endpoint.
	rediscoverInterval = time.Second
)

// refresher is the timer of the periodic refresh. It has a goroutine only during a refresh, and
// only a weak pointer to its client, so it ends with a client that was dropped without Close.
type refresher struct {
	client weak.Pointer[Client]
	ctx    context.Context
	cancel context.CancelFunc

	mu    sync.Mutex // held during a refresh
	timer *time.Timer
}

// startRefresher starts the periodic refresh, unless it runs already or the endpoints are fixed.
func (c *Client) startRefresher() {
	if c.pool.fixed || c.refresher.Load() != nil {
		return
	}
	r := &refresher{client: weak.Make(c)}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.refresher.CompareAndSwap(nil, r) {
		r.timer = time.AfterFunc(refreshInterval(), r.run)
	}
}

// stopRefresher ends the periodic refresh, and waits for its goroutine.
func (c *Client) stopRefresher() {
	r := c.refresher.Swap(nil)
	if r == nil {
		return
	}
	r.cancel()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.timer.Stop()
}

func refreshInterval() time.Duration {
	return minRefreshInterval + rand.N(maxRefreshInterval-minRefreshInterval)
}

func (r *refresher) run() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.client.Value(); c != nil && r.ctx.Err() == nil {
		c.refresh(r.ctx)
		r.timer.Reset(refreshInterval())
	}
}

// refresh requests the members from one endpoint after another, until a healthy node has answered.
// It begins with Options.Endpoints, and so notices when one of them has recovered.
func (c *Client) refresh(ctx context.Context) {
	var asked []*endpoint
	for ctx.Err() == nil {
		e := c.pool.firstExcept(asked)
		if e == nil {
			return
		}
		asked = append(asked, e)
		if c.resolve(ctx, e, refreshLookupTimeout) {
			continue
		}
		if c.askMembers(ctx, e, refreshTimeout) {
			return
		}
	}
}

// firstExcept returns the first endpoint that is not in a list, or nil.
func (p *pool) firstExcept(list []*endpoint) *endpoint {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range p.all {
		if !slices.Contains(list, e) {
			return e
		}
	}
	return nil
}

// rediscover looks for new endpoints after a round in which all known endpoints have failed, and
// reports whether it has asked a node. It asks the nodes that reported themselves unavailable,
// because a node that is stopping or was removed can still list the members. It skips the endpoints
// that gave no answer, because their next attempt begins with a status request anyway.
func (c *Client) rediscover(ctx context.Context, r *rotation) (asked bool) {
	for _, e := range r.unavailable {
		if !c.pool.mayRediscover(e) {
			continue
		}
		asked = true
		timeout := min(shortestShare, timeLeft(ctx)/4)
		if !c.resolve(ctx, e, timeout) && !c.pool.fixed {
			c.askMembers(ctx, e, timeout)
		}
	}
	r.unavailable = nil
	return asked
}

// mayRediscover reports whether rediscover may query e now. It returns true at most once per
// rediscoverInterval, however many calls are failing.
func (p *pool) mayRediscover(e *endpoint) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(e.rediscovered) < rediscoverInterval {
		return false
	}
	e.rediscovered = time.Now()
	return true
}

// askMembers updates the pool from the status of an endpoint. It reports whether there is no need
// to ask another endpoint: the node is healthy, or it has rejected the request with a final error.
func (c *Client) askMembers(ctx context.Context, e *endpoint, timeout time.Duration) bool {
	s, err := c.identify(ctx, e, timeout)
	if err == nil {
		return s.isCurrent()
	}
	if ctx.Err() == nil && !err.lacksMajority {
		c.pool.failed(e, err)
	}
	return err.isFinal() && !err.isEndpointUnusable
}

// isCurrent reports whether a node keeps up with a leader, so that its list of members is current.
func (s *Status) isCurrent() bool { return s.Health == "ok" || s.Health == "degraded" }
