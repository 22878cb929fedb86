package node

import (
	"sync"
	"sync/atomic"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/wire"
)

// receivedMax bounds what peers have sent and the loop has not taken, in bytes.
const receivedMax = 32 << 20

// inbox gathers events until the loop takes them all, so that a burst costs a single write.
//
// Only put wakes the loop's goroutine. After submit, receive and report, the caller runs the loop
// itself, with member.advance.
type inbox struct {
	due  atomic.Bool // the events should not wait for the next tick; set with mu held
	wake bell

	mu       sync.Mutex
	room     sync.Cond // for what peers say
	now      host.Events
	received int  // bytes of now.Received
	closed   bool // the loop has ended

	// See rest.
	sleep       replica.Sleep
	holdReports bool
}

func newInbox() *inbox {
	b := &inbox{wake: make(bell, 1)}
	b.room.L = &b.mu
	return b
}

// put changes the events and wakes the loop. It is false, without effect, once that has ended.
func (b *inbox) put(change func(*host.Events)) bool {
	open := b.submit(func(e *host.Events) bool { change(e); return true })
	b.wake.ring()
	return open
}

// submit adds clients' calls. Unless add reports that they are urgent, they may wait for more. It
// is false, without effect, once the loop has ended.
func (b *inbox) submit(add func(*host.Events) (urgent bool)) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return false
	}
	if add(&b.now) || b.hasEnoughCalls() {
		b.due.Store(true)
	}
	b.holdReports = false
	return true
}

func (b *inbox) hasEnoughCalls() bool {
	return len(b.now.Writes) >= max(1, b.sleep.Writes) || len(b.now.Reads) >= max(1, b.sleep.Reads)
}

// report adds what this node has done itself.
func (b *inbox) report(change func(*host.Events)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return
	}
	change(&b.now)
	if !b.holdReports {
		b.due.Store(true)
	}
}

// receive adds what a peer said, once there is room. Meanwhile its connection waits.
func (b *inbox) receive(r host.Received) {
	bytes := 0
	for _, m := range r.Messages {
		bytes += wire.FrameBound(m)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.received > receivedMax && !b.closed {
		b.room.Wait()
	}
	if !b.closed {
		b.received += bytes
		b.now.Received = append(b.now.Received, r)
		b.due.Store(true)
	}
}

// rest is called at the end of a turn, with the calls that the loop can do without. If nobody
// waits at a follower, reports also stay until the next message or tick.
func (b *inbox) rest(sleep replica.Sleep, nobodyWaits func() bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sleep, b.holdReports = sleep, nobodyWaits()
	if b.hasEnoughCalls() {
		b.due.Store(true)
	}
}

// take returns all events, and uses the memory of those that were handled. With last it is closed.
func (b *inbox) take(handled host.Events, last bool) host.Events {
	handled.Empty()
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.now
	handled.Space = e.Space
	b.now, b.received, b.closed = handled, 0, b.closed || last
	b.holdReports = false // this turn may start the work that they report
	b.due.Store(false)
	b.room.Broadcast()
	return e
}
