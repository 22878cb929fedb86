package keyspace

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// A stack with a Limit has the limitedMark, and its limiter is a row in stacks.limiters.
//
// Whether a reserve can take an item must follow from the stored state alone, and never from the
// clock. Store.MustWait asks that question, and its answer affects what a log entry does. But it
// gets no statemachine.Context, so Editor.Now is still the time of the node's last command or
// query, which differs between nodes.
//
// A stack with items and an empty bucket therefore has a timer, at which Expire refills the bucket.
// A stack without items has no timer, and so causes no log entries. Its bucket is refilled when an
// item arrives.

// limiterBytes is the size of a limiter's row and timer, besides the stack's name in each. It is
// fixed, so that a delivery never changes the size of the data.
const limiterBytes = 2*rowBytes + 48

// Limit returns the limit of a stack.
func (k *Keyspace) Limit(l *List) Limit { return k.stacks.limiter(l).Limit }

// ThrottledUntil returns the log time until which the rate of a stack holds back its items, or 0.
func (k *Keyspace) ThrottledUntil(l *List) uint64 { return k.stacks.refillTimer(l) }

// Reservable returns the number of items that reserves can take from a stack now, given its pause
// and its limit. It counts the tokens as of the bucket's last refill. A successful reserve refills
// the bucket, so more items may then become reservable.
func (k *Keyspace) Reservable(l *List) uint64 {
	if l.Paused() {
		return 0
	}
	count := l.Size()
	limiter := k.stacks.limiter(l)
	if limiter.Concurrency > 0 {
		count = min(count, excess(limiter.Concurrency, k.Reserved(l.name)))
	}
	if limiter.Rate > 0 {
		count = min(count, limiter.tokens())
	}
	return count
}

// SetLimit replaces the limit of a stack, and clears List.Transient. It does nothing if the limit
// is unchanged. limit must be Valid. An unchanged rate keeps its token bucket. Under
// Rules.InheritsTokens, a changed rate inherits the tokens that are left. Otherwise the bucket
// starts full.
func (e *Editor) SetLimit(l *List, limit Limit) {
	old := e.stacks.limiter(l)
	if limit == old.Limit {
		return
	}
	next := limiter{Limit: limit}
	if limit.Rate == old.Rate && limit.PerMs == old.PerMs {
		next.spentParts = old.spentParts
		next.refilledAt = old.refilledAt
	} else if e.Rules.InheritsTokens && limit.Rate > 0 && old.Rate > 0 {
		old.refill(e.Now)
		next.inherit(&old)
	}
	e.stacks.removeLimiter(l)
	l = e.setMarks(l, (l.marks&pausedMark).with(limitedMark, limit.IsSet()))
	if limit.IsSet() {
		e.stacks.addLimiter(l, next)
	}
	e.Offer(l.name, int(l.Size()))
}

// takeToken counts a delivery against the rate of a stack, before the item is taken.
func (e *Editor) takeToken(l *List) {
	if e.stacks.limiter(l).Rate == 0 {
		return
	}
	limiter := e.refill(l)
	limiter.spentParts += limiter.PerMs
	e.stacks.replaceLimiter(l, limiter)
}

// refill brings the bucket of a stack with a rate up to date, and returns the new limiter.
func (e *Editor) refill(l *List) limiter {
	limiter := e.stacks.limiter(l)
	if limiter.refilledAt == e.Now {
		return limiter
	}
	before := e.Reservable(l)
	limiter.refill(e.Now)
	e.stacks.replaceLimiter(l, limiter)
	e.offerRoom(l, e.Reservable(l)-before)
	return limiter
}

// refillDue refills a bounded number of the buckets whose timers have passed.
func (e *Editor) refillDue() {
	timers := &e.stacks.refillTimers.Packed
	for n := 0; n < MaxExpired && e.Expired(firstTime(timers)); n++ {
		l, _ := e.stacks.byName.Get(string(timers.First()[8:]))
		e.refill(l)
	}
}

// limitedStack returns the list of a stack that has a limit. It also returns a stack that has
// expired.
func (k *Keyspace) limitedStack(name string) (*List, bool) {
	if k.stacks.limiters.Len() == 0 {
		return nil, false
	}
	l, found := k.stacks.byName.Get(name)
	return l, found && l.Limited()
}

// onItemsAdded is called after count items were added to a stack. If the stack has a limit, it
// wakes one blocked reserve for each new item that the limit allows to be reserved.
func (e *Editor) onItemsAdded(stack string, count uint64) {
	l, isLimited := e.limitedStack(stack)
	if !isLimited {
		return
	}
	e.offerRoom(l, excess(e.Reservable(l), excess(l.Size(), count)))
	if e.Expired(e.stacks.refillTimer(l)) {
		e.refill(l)
	}
}

// onLeaseEnded wakes a reserve if the end of a lease has made an item of its stack reservable.
func (e *Editor) onLeaseEnded(stack string) {
	l, isLimited := e.limitedStack(stack)
	if !isLimited {
		return
	}
	freeLeases := excess(e.Limit(l).Concurrency, e.Reserved(stack))
	// The free lease helps only if concurrency is the tightest bound on reserves.
	if freeLeases > 0 && freeLeases == e.Reservable(l) {
		e.offerRoom(l, 1)
	}
}

// limiter returns the limiter of a stack, or the zero value if it has no limit.
func (c *stacks) limiter(l *List) (stored limiter) {
	if !l.Limited() {
		return stored
	}
	if row, found := c.limiters.Get(l.name); found {
		r := codec.RecordFrom(row)
		stored.Record(&r) // it was encoded here, or checked when it was restored
	}
	return stored
}

// refillTimer returns the time of a stack's row in refillTimers, or 0 if it needs none.
func (c *stacks) refillTimer(l *List) uint64 {
	if l.Size() == 0 {
		return 0
	}
	limiter := c.limiter(l)
	return limiter.nextToken()
}

// toggleRefillTimer updates the timer of a list that has got its first item, or lost its last.
func (c *stacks) toggleRefillTimer(l *List) {
	limiter := c.limiter(l)
	if l.Size() > 0 {
		moveTimer(&c.refillTimers, l.name, 0, limiter.nextToken())
	} else {
		moveTimer(&c.refillTimers, l.name, limiter.nextToken(), 0)
	}
}

func (c *stacks) replaceLimiter(l *List, limiter limiter) {
	c.removeLimiter(l)
	c.addLimiter(l, limiter)
}

// addLimiter stores the limiter of a list, which must have the limitedMark.
func (c *stacks) addLimiter(l *List, limiter limiter) {
	r := codec.RecordTo(nil)
	limiter.Record(&r)
	row := r.Encoded()
	c.limiters.Set(l.name, row)
	c.sumLimiter(l.name, row, 1)
	moveTimer(&c.refillTimers, l.name, 0, c.refillTimer(l))
}

// removeLimiter deletes the limiter of a list, if it has one. The list keeps its limitedMark.
func (c *stacks) removeLimiter(l *List) {
	if !l.Limited() {
		return
	}
	moveTimer(&c.refillTimers, l.name, c.refillTimer(l), 0)
	row, _ := c.limiters.Get(l.name)
	c.sumLimiter(l.name, row, -1)
	c.limiters.Delete(l.name)
}

// sumLimiter adds a limiter's row to the sums if times is 1, and subtracts it if times is -1. The
// row counts only as overhead, so the quota never refuses a limit on an existing stack.
func (c *stacks) sumLimiter(stack string, row []byte, times int) {
	bytes := uint64(times * (2*len(stack) + limiterBytes))
	c.bytes += bytes
	c.overhead += bytes
	seed := statemachine.HashString(c.limiters.seed, stack)
	c.hash += uint64(times) * statemachine.HashBytes(seed, row)
}

func writeLimiters(k *Keyspace, w *codec.Writer, _ byte) { k.stacks.limiters.write(w, limiterRow) }

func readLimiter(e *Editor, r *codec.Reader, stack string, _ byte) {
	var limiter limiter
	err := codec.Decode(r.Bytes(), &limiter)
	l, found := e.stacks.byName.Get(stack)
	if err != nil || !limiter.valid() || !found || !l.Limited() || e.selected != 0 {
		r.Fail(errContradiction)
		return
	}
	e.stacks.addLimiter(l, limiter)
}
