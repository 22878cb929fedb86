package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// A stray is a copy of a write that got no final answer, such as the loser of a hedge. Only the
// stored reply keeps the cluster from executing it, so Forget must outwait it.
type stray struct {
	key       string
	endpoint  *endpoint
	lifetime  time.Duration // from its arrival at the node
	sentAt    time.Time
	addedAt   time.Time
	wasAsked  bool // Forget has asked its node before
	mayBeHeld bool // its node has failed to answer Forget, and so may not have read it yet
}

const (
	maxStrays = 4096
	// strayMargin covers a copy's way to its node, and log time that lags after an election.
	strayMargin = time.Second
)

// strays has the newest strays of a client.
type strays struct {
	mu           sync.Mutex
	all          []*stray  // oldest first
	evictedUntil time.Time // until when a stray that is no longer listed may be applied
}

// add records the request of an attempt that has ended, if a copy of it may still be applied.
func (s *strays) add(a *attempt) {
	isUnresolved := a.connections.Load() > 1 || a.err != nil && a.err.Outcome == OutcomeUnknown
	if !a.sends || !isUnresolved {
		return
	}
	key := a.call.key
	if a.call.isFence { // after Forget, it would block the key
		key, _ = ParseKey(a.call.id)
	}
	if key == "" {
		return
	}
	lifetime := a.wait + nodeTimeout(a.timeout) + strayMargin
	added := &stray{key: key, endpoint: a.endpoint, lifetime: lifetime, sentAt: a.began}
	added.addedAt = time.Now()
	if a.call.isLarge() { // its upload may have lasted until now
		added.sentAt = added.addedAt
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.all) == maxStrays {
		s.evictedUntil = latest(s.evictedUntil, s.all[0].sentAt.Add(s.all[0].lifetime))
		s.all = s.all[1:]
	}
	s.all = append(s.all, added)
}

// find returns the strays of a key, and the time until which it may have others.
func (s *strays) find(key string) (found []*stray, evictedUntil time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.all {
		if x.key == key {
			found = append(found, x)
		}
	}
	return found, s.evictedUntil
}

// expiry returns the time after which the cluster refuses a stray, whose node was just asked. A
// node that was frozen reads its requests only afterwards, and their timeouts count from then.
// Once it has answered, a slow answer means only that it is far away.
func (s *strays) expiry(x *stray, took time.Duration, isSilent bool) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if x.mayBeHeld || !x.wasAsked && took >= longSilence {
		x.sentAt = time.Now()
	}
	x.wasAsked = true
	x.mayBeHeld = isSilent
	return x.sentAt.Add(x.lifetime)
}

func (s *strays) remove(expired []*stray) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, func(x *stray) bool { return slices.Contains(expired, x) })
}

// outwaitStrays returns once no copy of a request that this client has sent can be applied.
func (c *Client) outwaitStrays(ctx context.Context, id string) *Error {
	key, _ := ParseKey(id)
	found, until := c.strays.find(key)
	retention := c.Retention()
	for _, x := range found {
		if retention > 0 && time.Since(x.addedAt) > x.lifetime+retention {
			continue // its reply has expired anyway, and its node may never return
		}
		askedAt := time.Now()
		_, err := c.identify(ctx, x.endpoint, c.timeout)
		took := time.Since(askedAt)
		isLate := took >= min(longSilence, c.timeout) || hasEnded(ctx)
		isSilent := err != nil && !err.lacksMajority && isLate
		until = latest(until, c.strays.expiry(x, took, isSilent))
		if isSilent {
			return strayError(ctx, id, "may be waiting at "+x.endpoint.url+", which does not respond")
		}
	}
	wait := time.Until(until)
	if deadline, limited := ctx.Deadline(); !limited || deadline.After(until) {
		sleep(ctx, wait)
	}
	if time.Now().Before(until) {
		return strayError(ctx, id, "can be applied for another "+wait.Round(time.Millisecond).String())
	}
	c.strays.remove(found)
	return nil
}

func strayError(ctx context.Context, id, state string) *Error {
	e := &Error{
		Code: CodeNoAnswer, Title: "The write is still in flight", Outcome: OutcomeNotApplied,
		RetrySafe: true, RequestID: id, cause: context.DeadlineExceeded,
		Detail: "An unanswered copy of the write " + state + ". Its reply was not freed, because the " +
			"copy could then be executed.",
		Next: "Call Forget again later, or let the reply expire with the retention.",
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		e.Code = CodeCancelled
		e.cause = ctx.Err()
	}
	return e
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
