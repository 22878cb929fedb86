package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/drystone-store/drystone/client"
)

// tenure is the time for which the lock's key has one value.
type tenure struct {
	revision           string // that created it
	renewedAt, endedAt time.Duration
	end                string // the type of the event that ended it, or ""
	isDisturbed        bool
	holder             *rival // nil unless Lock has returned it
	grantedAt          time.Duration
}

// lockLedger follows the key of TestLockModel with a watch that has no latency and no faults. The
// callers of its methods hold mu, except for follow.
type lockLedger struct {
	*lockTrial
	tenures   map[string]*tenure // by value
	current   *tenure            // nil while the lock is free
	freeSince time.Duration
	releases  int
	lastToken uint64
}

// follow enters the key's events until stop is called.
func (g *lockLedger) follow() (stop func()) {
	ctx, cancel := context.WithCancel(g.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for e, err := range g.direct.Watch(ctx, client.WatchOptions{Prefix: lockName}) {
			if err != nil && ctx.Err() == nil {
				g.Error(err)
			}
			if e.Key == lockName {
				g.locked(func() { g.enterEvent(e) })
			}
		}
	}()
	time.Sleep(time.Millisecond) // the watch begins
	return func() {
		cancel()
		<-done
	}
}

func (g *lockLedger) enterEvent(e client.Event) {
	value := string(e.Value)
	g.record("the store: %s %s %s", e.Type, e.Revision, value)
	if g.current != nil && e.Type == client.EventPut && g.current == g.tenures[value] {
		g.current.renewedAt = g.elapsed()
		return
	}
	if g.current != nil {
		g.endTenure(e.Type)
	}
	if e.Type != client.EventPut {
		return
	}
	for _, r := range g.rivals {
		g.checkWaiter(r)
	}
	g.require(g.tenures[value] == nil, "a value is used for one tenure")
	g.current = &tenure{revision: e.Revision, renewedAt: g.elapsed()}
	g.tenures[value] = g.current
}

func (g *lockLedger) endTenure(event string) {
	t := g.current
	t.end = event
	t.endedAt = g.elapsed()
	g.current = nil
	g.freeSince = t.endedAt
	g.releases++
	if t.isDisturbed {
		return
	}
	g.require(event != client.EventPut, "no rival overwrites a lock")
	if h := t.holder; h != nil && h.lock != nil && g.tenures[h.lock.Value] == t {
		g.require(event != client.EventDelete, "no rival deletes another's lock")
		g.require(h.lock.Context().Err() != nil, "a lock's context ends before its key")
	}
	isOperators := g.Disturbance == overwrite
	if event == client.EventExpire && !isOperators {
		g.require(g.hasOutageSince(t.renewedAt), "only an outage leaves a key to expire")
	}
}

func (g *lockLedger) hasOutageSince(since time.Duration) bool {
	for _, r := range g.rivals {
		if !r.isCalmSince(since) {
			return true
		}
	}
	return false
}

func (g *lockLedger) wasHeldSince(since time.Duration) bool {
	return g.current != nil || g.releases > 0 && g.freeSince >= since
}

// checkWaiter fails if the lock has been free for too long while a rival waits.
func (g *lockLedger) checkWaiter(r *rival) {
	if !r.isWaiting || g.current != nil {
		return
	}
	since := max(g.freeSince, r.waitingSince)
	// The node first wakes the waiters that it cannot reach, with 250 ms for each round.
	limit := time.Second + 10*g.Latency
	o := r.link.outage
	switch {
	case r.isCalmSince(since):
	case o.IsOneNode:
		limit += 2 * g.TTL
	default:
		since = max(since, o.Until)
		limit += 2 * g.TTL
	}
	g.require(g.elapsed() <= since+limit, "a free lock is taken in time")
}

// enterGrant takes a lock that Lock has returned.
func (g *lockLedger) enterGrant(r *rival, lock *client.Lock) {
	t := g.tenures[lock.Value]
	t.holder = r
	t.grantedAt = g.elapsed()
	r.lock = lock
	g.require(t.revision == fmt.Sprint("r", lock.Token), "the token is the revision of the new key")
	g.checkHolder(r, lock)
	if t.isDisturbed {
		return
	}
	g.require(t == g.current, "Lock returns a lock that it holds")
	g.require(t.renewedAt+g.TTL/2 >= g.elapsed(), "a new lock has half of its TTL")
	g.require(lock.Token > g.lastToken, "tokens rise")
	g.lastToken = lock.Token
	for _, other := range g.rivals {
		if other != r && other.lock != nil && other.lock.Context().Err() == nil {
			g.require(g.tenures[other.lock.Value].isDisturbed, "no two contexts are live at once")
		}
	}
}

// checkHolder compares a lock that is not yet unlocked with its key.
func (g *lockLedger) checkHolder(r *rival, lock *client.Lock) {
	t := g.tenures[lock.Value]
	g.require(lock.Expiry().Sub(g.began) <= t.renewedAt+g.TTL, "Expiry is not after the key's expiry")
	if lock.Context().Err() == nil {
		g.checkLiveContext(r, t)
	}
}

// checkLiveContext fails if a lock's context should have ended before now.
func (g *lockLedger) checkLiveContext(r *rival, t *tenure) {
	now := g.elapsed()
	g.require(now <= t.renewedAt+g.TTL*3/4, "a holder has a quarter of the TTL to stop")
	if t.end != "" && r.isCalmSince(t.grantedAt) {
		const watchDelay = 200 * time.Millisecond
		noticeBy := max(t.endedAt, t.grantedAt) + watchDelay + 8*g.Latency
		g.require(now <= noticeBy, "a holder notices at once that its key is gone")
	}
}

// enterContextEnd takes the end of a lock's context before Unlock.
func (g *lockLedger) enterContextEnd(r *rival, lock *client.Lock, parent context.Context) {
	cause := context.Cause(lock.Context())
	g.record("%s: its context ends: %v", r.link.name, cause)
	t := g.tenures[lock.Value]
	g.checkLiveContext(r, t)
	if parent.Err() != nil {
		return
	}
	g.require(errors.Is(cause, client.ErrLockLost), "the cause is ErrLockLost")
	isReportedGone := strings.Contains(cause.Error(), "deleted")
	g.require(t.end != "" || !isReportedGone, "a key that exists is not reported as gone")
	o := r.link.outage
	isLong := o.Fault != refusesWatches && o.Until-o.From > g.TTL/3
	g.require(t.end != "" || isLong && !r.isCalmSince(t.grantedAt), "a holder outlasts a short outage")
}
