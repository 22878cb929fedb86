package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// pendingCopy is a copy of a write that got no final answer, such as the loser of a hedge. If the
// copy arrives late, only the write's stored reply keeps the cluster from executing it. So Forget,
// which removes that reply, must wait until the copy has expired.
type pendingCopy struct {
	key       string
	endpoint  *endpoint
	lifetime  time.Duration // how long it can be applied after it arrives at the node
	sentAt    time.Time
	addedAt   time.Time
	wasAsked  bool // Forget has already requested the status of the copy's node
	mayBeHeld bool // the last status request got no answer, so the node may not have read the copy
}

const (
	maxPendingCopies = 4096
	// pendingCopyMargin allows for a copy's travel time to its node, and for log time that lags after
	// an election.
	pendingCopyMargin = time.Second
)

// pendingCopies has the newest pending copies of a client.
type pendingCopies struct {
	mu           sync.Mutex
	all          []*pendingCopy // oldest first
	evictedUntil time.Time      // until when a copy that is no longer listed may be applied
}

// add records the request of an attempt that has ended, if a copy of it may still be applied.
func (p *pendingCopies) add(a *attempt) {
	isUnresolved := a.connections.Load() > 1 || a.err != nil && a.err.Outcome == OutcomeUnknown
	if !a.sends || !isUnresolved {
		return
	}
	key := a.call.key
	// Track a fence under the key of its target, which it would block if it arrived after Forget.
	if a.call.isFence {
		key, _ = ParseKey(a.call.id)
	}
	if key == "" {
		return
	}
	lifetime := a.wait + nodeTimeout(a.timeout) + pendingCopyMargin
	added := &pendingCopy{key: key, endpoint: a.endpoint, lifetime: lifetime, sentAt: a.began}
	added.addedAt = time.Now()
	if a.call.isLarge() { // its upload may have lasted until now
		added.sentAt = added.addedAt
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.all) == maxPendingCopies {
		p.evictedUntil = latest(p.evictedUntil, p.all[0].sentAt.Add(p.all[0].lifetime))
		p.all = p.all[1:]
	}
	p.all = append(p.all, added)
}

// find returns the pending copies of key, and the time until which evicted copies, of any key, may
// still be applied.
func (p *pendingCopies) find(key string) (found []*pendingCopy, evictedUntil time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, x := range p.all {
		if x.key == key {
			found = append(found, x)
		}
	}
	return found, p.evictedUntil
}

// expiry returns the time after which the cluster rejects copy x. The caller has just requested the
// status of x's node: took is how long that lasted, and isSilent means that no answer came.
//
// A frozen node reads its requests only when it resumes, and their timeouts count from then. So the
// copy's lifetime starts again if the previous status request got no answer, or if the first one
// was slow. Once the node has answered, a slow answer means only that it is far away.
func (p *pendingCopies) expiry(x *pendingCopy, took time.Duration, isSilent bool) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if x.mayBeHeld || !x.wasAsked && took >= longSilence {
		x.sentAt = time.Now()
	}
	x.wasAsked = true
	x.mayBeHeld = isSilent
	return x.sentAt.Add(x.lifetime)
}

func (p *pendingCopies) remove(expired []*pendingCopy) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = slices.DeleteFunc(p.all, func(x *pendingCopy) bool { return slices.Contains(expired, x) })
}

// outwaitCopies waits until every copy that this client has sent of the request id has expired, and
// so can no longer be applied. It returns an error if a copy's node does not respond, or if ctx
// ends too soon.
func (c *Client) outwaitCopies(ctx context.Context, id string) *Error {
	key, _ := ParseKey(id)
	found, until := c.pendingCopies.find(key)
	retention := c.Retention()
	for _, x := range found {
		if retention > 0 && time.Since(x.addedAt) > x.lifetime+retention {
			continue // the stored reply has expired anyway, and the copy's node may never return
		}
		askedAt := time.Now()
		_, err := c.identify(ctx, x.endpoint, c.timeout)
		took := time.Since(askedAt)
		isLate := took >= min(longSilence, c.timeout) || hasEnded(ctx)
		isSilent := err != nil && !err.lacksMajority && isLate
		until = latest(until, c.pendingCopies.expiry(x, took, isSilent))
		if isSilent {
			return pendingCopyError(ctx, id, "may be waiting at "+x.endpoint.url+", which does not respond")
		}
	}
	wait := time.Until(until)
	if deadline, limited := ctx.Deadline(); !limited || deadline.After(until) {
		ctxtime.Sleep(ctx, wait)
	}
	if time.Now().Before(until) {
		return pendingCopyError(ctx, id,
			"can be applied for another "+wait.Round(time.Millisecond).String())
	}
	c.pendingCopies.remove(found)
	return nil
}

func pendingCopyError(ctx context.Context, id, state string) *Error {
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
