package httpclient

import (
	"context"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// Pace adapts the timeout of one command's status requests to the speed of the nodes. Until a node
// has answered, a request waits for Limit. After that it waits for twice the slowest answer so far,
// so that a hung node does not delay the command for long. The timeout is at least StatusTimeout,
// and exactly that with a nil Pace. A Pace is safe for concurrent use.
type Pace struct {
	// Limit is how long a request waits while no node has answered. Zero means StatusTimeout.
	Limit time.Duration

	mu            sync.Mutex
	hasAnswer     bool
	slowestAnswer time.Duration
	slowestLookup time.Duration
}

// timeout returns how long a status request may take after the lookup of the host name.
func (p *Pace) timeout() time.Duration {
	if p == nil {
		return StatusTimeout
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.hasAnswer {
		return max(StatusTimeout, p.Limit)
	}
	return max(StatusTimeout, 2*p.slowestAnswer)
}

// CallTimeout returns a timeout for a small call that package client makes to a node that has
// already answered. It covers a name lookup, a request for the node's identity, and the call.
func (p *Pace) CallTimeout() time.Duration {
	if p == nil {
		return StatusTimeout
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return StatusTimeout + 2*p.slowestLookup + 4*p.slowestAnswer
}

func (p *Pace) observe(lookup, answer time.Duration) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hasAnswer = true
	p.slowestLookup = max(p.slowestLookup, lookup)
	p.slowestAnswer = max(p.slowestAnswer, answer)
}

// withTimeout returns a context that ends after p.timeout, which may change meanwhile.
func (p *Pace) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if p == nil {
		return context.WithTimeout(ctx, StatusTimeout)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	began := time.Now()
	go func() {
		for ctx.Err() == nil {
			left := p.timeout() - time.Since(began)
			if left <= 0 {
				cancel(context.DeadlineExceeded)
			}
			ctxtime.Sleep(ctx, min(left, StatusTimeout/4))
		}
	}()
	return ctx, func() { cancel(nil) }
}
