package client

import (
	"context"
	"net/http"
	"sync"
)

const (
	// maxWatchBufferBytes bounds the changes that a watch has received and not yet yielded. At the
	// limit, the watch stops reading its stream.
	maxWatchBufferBytes = 16 << 20
	// eventOverheadBytes is the memory that a buffered event uses in addition to its key and value.
	eventOverheadBytes = 128
)

// watchBuffer is a bounded queue of the changes that a goroutine receives for a watch.
type watchBuffer struct {
	cancel   context.CancelFunc
	receiver sync.WaitGroup

	// The result of the receiver, to be read once take has returned false.
	last string // the position that the stream has reached
	err  error

	mu      sync.Mutex
	changed sync.Cond
	events  []Event
	bytes   int
	closed  bool // no further event is added
}

// followInBackground starts to receive the changes after the watch's position. The caller must call
// stop on the result.
func (w *watch) followInBackground(ctx context.Context) *watchBuffer {
	b := &watchBuffer{last: w.last}
	b.changed.L = &b.mu
	ctx, b.cancel = context.WithCancel(ctx)
	if !w.client.hasSpareConnections() { // a stream might leave no connection for the listing
		b.close()
		return b
	}
	stream := watch{client: w.client, options: w.options, last: w.last}
	stream.yield = func(e Event, _ error) bool { return b.add(e) }
	b.receiver.Go(func() {
		defer b.close()
		b.err = stream.follow(ctx)
		b.last = stream.last
	})
	return b
}

// hasSpareConnections reports whether the client's transport is known to allow many connections to
// one host. It returns false for a custom RoundTripper, which may wrap a transport with a limit.
func (c *Client) hasSpareConnections() bool {
	switch c.http.Transport.(type) {
	case nil, *transport, *http.Transport:
		return cap(c.guards) == maxGuards
	}
	return false
}

func bufferedBytes(e *Event) int { return len(e.Key) + len(e.Value) + eventOverheadBytes }

// add appends an event once there is space. It returns false if the buffer is closed.
func (b *watchBuffer) add(e Event) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.bytes >= maxWatchBufferBytes && !b.closed {
		b.changed.Wait()
	}
	if b.closed {
		return false
	}
	b.events = append(b.events, e)
	b.bytes += bufferedBytes(&e)
	b.changed.Broadcast()
	return true
}

// take waits for the oldest event, and removes it. It returns false if the buffer is closed and
// empty.
func (b *watchBuffer) take() (Event, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.events) == 0 && !b.closed {
		b.changed.Wait()
	}
	if len(b.events) == 0 {
		return Event{}, false
	}
	e := b.events[0]
	b.events[0] = Event{}
	b.events = b.events[1:]
	b.bytes -= bufferedBytes(&e)
	b.changed.Broadcast()
	return e, true
}

func (b *watchBuffer) isClosed() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.closed
}

func (b *watchBuffer) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	b.changed.Broadcast()
}

// stop ends the receiver, and waits for its goroutine.
func (b *watchBuffer) stop() {
	b.cancel()
	b.close()
	b.receiver.Wait()
}
