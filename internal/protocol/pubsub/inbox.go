package pubsub

import (
	"sync"
	"sync/atomic"

	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// inbox holds the messages that have been applied, but not dispatched yet. A gap marks a place
// where messages were lost. Each message and each gap has a position, counted from 1.
type inbox struct {
	maxBytes  int64
	bytes     atomic.Int64
	end, done atomic.Uint64 // the positions of the last put and of the last dispatch

	mu       sync.Mutex
	messages []keyspace.Message
	gap      bool // messages were lost before the first element of messages
	busy     bool // a dispatching goroutine is running; rest clears this when the inbox is empty
}

// put adds messages to the inbox. If the inbox is full, it drops the old and the new messages, and
// records a gap instead. It reports whether the caller must start a goroutine that dispatches.
func (b *inbox) put(messages []keyspace.Message) (start bool) {
	if b.bytes.Load() > b.maxBytes {
		return b.putGap()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, m := range messages {
		b.bytes.Add(bytesOf(m))
	}
	b.messages = append(b.messages, messages...)
	b.end.Add(uint64(len(messages)))
	start, b.busy = !b.busy, true
	return start
}

// putGap replaces the inbox's content with a gap. Like put, it reports whether the caller must
// start a goroutine that dispatches.
func (b *inbox) putGap() (start bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.messages, b.gap = nil, true
	b.bytes.Store(0)
	b.end.Add(1)
	start, b.busy = !b.busy, true
	return start
}

// take removes the oldest message or gap, which must exist.
func (b *inbox) take() (m keyspace.Message, position uint64, isGap bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if isGap, b.gap = b.gap, false; !isGap {
		m = b.messages[0]
		b.messages = dropFirst(b.messages, 1)
		b.bytes.Add(-bytesOf(m))
	}
	return m, b.end.Load() - uint64(len(b.messages)), isGap
}

// rest reports whether the inbox is empty. If so, it clears b.busy, and the dispatching goroutine
// must end.
func (b *inbox) rest() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.busy = b.gap || len(b.messages) > 0
	return !b.busy
}

// dropFirst returns a queue without its first n elements, and frees their memory.
func dropFirst[T any](queue []T, n int) []T {
	if n == len(queue) {
		return nil
	}
	clear(queue[:n])
	return queue[n:]
}
