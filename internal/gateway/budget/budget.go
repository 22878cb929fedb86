// Package budget bounds the memory that requests in flight take at one node: their bodies, their
// replies until the client has read them, and the backlogs of watchers. Every protocol of a node
// draws on the same Budget.
//
// A request has one Claim, which grows before the request allocates and is released when the
// request ends. Claims that do not fit wait in the order of their arrival.
package budget

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Budget is a number of bytes that claims share. Its methods may be called from any goroutine.
type Budget struct {
	size  int64
	moves atomic.Uint64 // counts the claims that were granted at the head of the queue

	mu      sync.Mutex
	used    int64
	queue   []*waiter // the waiting claims, sorted by Claim.ticket: oldest first
	parked  int64     // the part of used that waiting claims hold
	large   int       // the number of large claims (see countLarge) that are not waiting
	tickets uint64
}

// waiter is a claim that waits to grow.
type waiter struct {
	claim   *Claim
	want    int64
	granted chan struct{}
}

// New returns a budget of size bytes.
func New(size int64) *Budget { return &Budget{size: size} }

// Size returns the size of the budget in bytes.
func (b *Budget) Size() int64 { return b.size }

// Usage returns how many bytes are claimed, and how many claims wait for more.
func (b *Budget) Usage() (bytes int64, waiting int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used, len(b.queue)
}

// Claim returns an empty claim. It costs nothing until it grows.
func (b *Budget) Claim() Claim { return Claim{budget: b} }

// Claim is the part of a Budget that one request holds. It is not safe for concurrent use, and must
// not be copied once it holds bytes.
type Claim struct {
	budget *Budget
	bytes  int64
	// ticket is the claim's place in the queue, which it keeps if it waits again. It is 0 if the claim
	// has not waited since it was created or released.
	ticket uint64
}

// Wait grows the claim to total bytes, blocking until the budget has room. If ctx ends first, it
// returns ctx's error and the claim is unchanged.
func (c *Claim) Wait(ctx context.Context, total int64) error {
	if total <= c.bytes {
		return nil
	}
	b, w := c.budget, &waiter{claim: c, want: total, granted: make(chan struct{})}
	b.enqueue(w)
	select {
	case <-w.granted:
		return nil
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.queue, w)
	if i < 0 { // granted at the last moment
		return nil
	}
	b.queue = slices.Delete(b.queue, i, i+1)
	b.park(c, -1)
	b.grant()
	return ctx.Err()
}

// WaitWhileMoving is like Wait, but also gives up if the queue stalls, that is, if no claim at the
// head of the queue is granted for a whole interval.
func (c *Claim) WaitWhileMoving(ctx context.Context, total int64, interval time.Duration) error {
	for {
		moves := c.budget.moves.Load()
		limited, cancel := context.WithTimeout(ctx, interval)
		err := c.Wait(limited, total)
		if cancel(); err == nil || ctx.Err() != nil || c.budget.moves.Load() == moves {
			return err
		}
	}
}

// Try grows the claim to total bytes if at least half of the budget stays free, and reports whether
// it did. It is for memory that a client holds for an unknown time, such as a partial upload.
func (c *Claim) Try(total int64) bool {
	if total <= c.bytes {
		return true
	}
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used+total-c.bytes > b.size/2 {
		return false
	}
	b.resize(c, total)
	return true
}

// Set makes the claim total bytes, without waiting. It is for memory that is in use already, so it
// may overdraw the budget: other claims then wait until the excess is released.
func (c *Claim) Set(total int64) {
	if total == c.bytes {
		return
	}
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	b.resize(c, total)
	b.grant()
}

// Release returns all of the claim's bytes to the budget, and gives up its place in the queue.
func (c *Claim) Release() {
	c.Set(0)
	c.ticket = 0
}

// Bytes returns the number of bytes that the claim holds.
func (c *Claim) Bytes() int64 { return c.bytes }

// countLarge returns 1 if a claim of the given size is large, that is, above a sixteenth of the
// budget. Otherwise it returns 0.
func (b *Budget) countLarge(bytes int64) int {
	if bytes > b.size/16 {
		return 1
	}
	return 0
}

// resize sets the size of a claim that is not waiting to total bytes. The caller holds mu.
func (b *Budget) resize(c *Claim, total int64) {
	b.large += b.countLarge(total) - b.countLarge(c.bytes)
	b.used, c.bytes = b.used+total-c.bytes, total
}

// park records that a claim begins to wait (sign 1), or ends its wait (sign -1).
func (b *Budget) park(c *Claim, sign int) {
	b.parked += int64(sign) * c.bytes
	b.large -= sign * b.countLarge(c.bytes)
}

func (b *Budget) enqueue(w *waiter) {
	b.mu.Lock()
	defer b.mu.Unlock()
	c := w.claim
	if c.ticket == 0 {
		b.tickets++
		c.ticket = b.tickets
	}
	at, _ := slices.BinarySearchFunc(b.queue, c.ticket, func(w *waiter, ticket uint64) int {
		return cmp.Compare(w.claim.ticket, ticket)
	})
	b.queue = slices.Insert(b.queue, at, w)
	b.park(c, 1)
	b.grant()
}

// grant serves the waiting claims that fit, oldest first.
//
// A large claim must leave a quarter of the budget free, and smaller claims may overtake it, so
// that a few huge replies do not block all other traffic. In two cases the oldest claim is granted
// even though it does not fit. The first is when waiting claims hold all of the used bytes, because
// nothing would ever be released. The second is when the claim is large and no other large claim is
// active, because small claims could otherwise starve a claim that needs nearly the whole budget,
// or more.
func (b *Budget) grant() {
	largeBlocked, allBlocked := false, false
	b.queue = slices.DeleteFunc(b.queue, func(w *waiter) bool {
		large, limit := b.countLarge(w.want) > 0, b.size
		if large {
			limit -= b.size / 4
		}
		if allBlocked || large && largeBlocked {
			return false
		}
		c := w.claim
		if b.used+w.want-c.bytes > limit && b.used > b.parked && (!large || b.large > 0) {
			largeBlocked, allBlocked = true, !large
			return false
		}
		if !largeBlocked {
			b.moves.Add(1)
		}
		b.park(c, -1)
		b.resize(c, w.want)
		close(w.granted)
		return true
	})
}
