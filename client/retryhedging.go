package client

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// hedgeBudget is a token bucket that limits hedges, which are further copies of a request that is
// still open. Every copy of a write goes through the log, so hedges without a budget would keep a
// cluster overloaded after the cause has ended. Only useless hedges, which brought no final answer,
// cost tokens. The bucket is small, because a cluster has many clients: three useless hedges empty
// it, and ten answered calls earn one more hedge.
type hedgeBudget struct{ spent atomic.Int32 }

const (
	hedgePrice  = 10 // in tokens; an answered call earns one
	hedgeTokens = 3 * hedgePrice
)

func (b *hedgeBudget) isEmpty() bool { return b.spent.Load() > hedgeTokens-hedgePrice }

// spend removes tokens, or adds them if their number is negative.
func (b *hedgeBudget) spend(tokens int32) {
	for {
		was := b.spent.Load()
		spent := min(max(was+tokens, 0), hedgeTokens)
		if spent == was || b.spent.CompareAndSwap(was, spent) {
			return
		}
	}
}

type freeHedgeKey struct{}

// withFreeHedge returns a context in which each call may send one hedge outside the budget. It is
// for renewals and fences, which are small, and whose failure costs much more than an extra copy.
func withFreeHedge(ctx context.Context) context.Context {
	return context.WithValue(ctx, freeHedgeKey{}, true)
}

func (l *retryLoop) hasFreeHedge() bool {
	return l.openRequests() < 2 && l.caller.Value(freeHedgeKey{}) != nil
}

func (l *retryLoop) canAffordHedge() bool { return !l.client.hedges.isEmpty() || l.hasFreeHedge() }

// chargeHedges updates the budget after a call. The call's hedges count as useless, unless one of
// them brought the final answer or the caller cancelled the call.
func (l *retryLoop) chargeHedges() {
	if l.decisive != nil {
		l.client.hedges.spend(-1)
	}
	wereUseful := l.decisive != nil && l.decisive.isHedge
	if l.hedges > 0 && !wereUseful && !errors.Is(l.caller.Err(), context.Canceled) {
		l.client.hedges.spend(l.hedges * hedgePrice)
	}
}

// needsProbes reports whether a quiet node must fail to answer a probe before the call moves on to
// another endpoint.
func (l *retryLoop) needsProbes() bool { return l.call.isCostlyToResend() || !l.canAffordHedge() }

// supervise starts the probes that are due, and checks the transfers that are due. It returns the
// time at which it must be called again.
func (l *retryLoop) supervise(now time.Time) time.Time {
	next := l.deadline()
	for _, a := range l.open {
		if !a.sends {
			continue
		}
		if now.Before(a.probeAt()) {
			next = earliest(next, a.probeAt())
		} else if !a.isProbed && !a.isLeft && l.needsProbes() {
			a.isProbed = true
			l.spawn(func() { l.client.probe(a) })
		}
		if a.checkEvery == 0 {
			continue
		}
		if !now.Before(a.checkAt) {
			l.checkTransfer(a, now)
		}
		next = earliest(next, a.checkAt)
	}
	return next
}

// transferSample is the state of an attempt's transfer at one moment.
type transferSample struct {
	at        time.Time
	bytesLeft int64
}

// checkTransfer measures an attempt's transfer rate since the last check. It marks the attempt as
// overdue if the transfer would not finish in time at that rate. The first check only takes a
// sample.
func (l *retryLoop) checkTransfer(a *attempt, now time.Time) {
	before := a.sample
	a.sample = transferSample{now, a.bytesLeft()}
	a.checkAt = now.Add(a.checkEvery)
	if before.at.IsZero() || !now.Before(a.silentAt()) {
		return
	}
	if a.responding.Load() && !a.began.Add(a.header).Before(before.at) {
		before = transferSample{a.began.Add(a.header), a.length}
	}
	rate := float64(before.bytesLeft-a.sample.bytesLeft) / now.Sub(before.at).Seconds()
	if rate*a.deadline().Sub(now).Seconds() > float64(a.sample.bytesLeft) {
		return
	}
	if l.canAffordHedge() {
		a.isOverdue = true
	} else {
		l.client.pool.turnFrom(a.endpoint)
	}
}

// probe requests the status of a quiet attempt's node repeatedly, until the attempt ends. An answer
// from a node that can serve counts as a sign of life. If a.awaitsRefusal is set, so does an answer
// from a node without a leader.
func (c *Client) probe(a *attempt) {
	for a.ctx.Err() == nil {
		if wait := time.Until(a.probeAt()); wait > 0 {
			ctxtime.Sleep(a.ctx, wait)
			continue
		}
		_, err := c.identify(a.ctx, a.endpoint, time.Until(a.deadline()))
		if err == nil || err.lacksMajority && a.awaitsRefusal {
			a.touch()
		} else {
			ctxtime.Sleep(a.ctx, a.silence/2)
		}
	}
}

func earliest(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
