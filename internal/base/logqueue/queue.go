// Package logqueue decouples a process from its log output, which may block or fail: a pipe
// without a reader, a suspended terminal, a file on a full disk.
//
// The commands log through a [Writer], and an embedded node logs through [NonBlocking] to the
// handler of its program. Both use the same queue, which drops its oldest messages when it is full,
// and reports in their place how many were lost.
//
// # Goroutines
//
// One goroutine writes to the output for as long as messages are queued (queue.go: add).
package logqueue

import (
	"sync"
	"time"
)

// message is a line or a record of the log.
type message struct {
	size  int         // in the unit of queue.limit
	write func() bool // writes the message to the output, and reports whether that succeeded
}

// queue holds the messages that wait for the output.
type queue struct {
	limit  int                    // of the total size of the messages
	notice func(dropped int) bool // like message.write, for the notice about lost messages

	// isSynchronous is set if the callers of add wait for their messages. That bounds the queue, so
	// limit applies only while the output has stalled.
	isSynchronous bool

	mu        sync.Mutex
	messages  []message
	size      int
	dropped   int           // messages lost since the last notice
	writes    int           // finished writes, including failed ones; flush uses it to detect progress
	isStalled bool          // a caller has given up waiting, and the output has not caught up since
	drained   chan struct{} // closed when the goroutine exits; nil if there is no goroutine
}

// add queues a message without blocking. It reports whether the caller should wait for the message.
func (q *queue) add(m message) (mustWait bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.messages = append(q.messages, m)
	q.size += m.size
	mustWait = q.isSynchronous && !q.isStalled
	// The newest message always stays, whatever its size, and an empty one displaces no other.
	for !mustWait && m.size > 0 && q.size > q.limit && len(q.messages) > 1 {
		q.removeOldest()
		q.dropped++
	}
	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.run()
	}
	return mustWait
}

// removeOldest removes and returns the first message. The caller holds q.mu.
func (q *queue) removeOldest() message {
	m := q.messages[0]
	q.messages[0] = message{}
	q.messages = q.messages[1:]
	q.size -= m.size
	return m
}

// markStalled stops the callers of add from waiting, until the output has caught up.
func (q *queue) markStalled() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.isStalled = q.drained != nil
}

// flush waits until the queue is empty, or until the output has made no progress for timeout.
func (q *queue) flush(timeout time.Duration) {
	for before := -1; ; {
		q.mu.Lock()
		drained, writes := q.drained, q.writes
		q.mu.Unlock()
		if drained == nil || writes == before {
			return
		}
		before = writes
		select {
		case <-drained:
			return
		case <-time.After(timeout):
		}
	}
}

// run writes messages until the queue is empty. If the notice about earlier losses cannot be
// written, the next message is dropped too, so that the log never has an unmarked gap.
func (q *queue) run() {
	for {
		m, dropped, ok := q.next()
		if !ok {
			return
		}
		if dropped > 0 && q.notice(dropped) {
			q.recordWrite(-dropped)
			dropped = 0
		}
		if dropped > 0 || !m.write() {
			q.recordWrite(1)
		} else {
			q.recordWrite(0)
		}
	}
}

// next removes the oldest message, and returns it with the number of messages lost since the last
// notice. If the queue is empty, it returns false, and the goroutine must exit.
func (q *queue) next() (m message, dropped int, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.messages) > 0 {
		return q.removeOldest(), q.dropped, true
	}
	close(q.drained)
	q.drained = nil
	q.messages = nil
	q.isStalled = false
	return message{}, 0, false
}

// recordWrite counts a finished write, and adds delta to the number of dropped messages.
func (q *queue) recordWrite(delta int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.dropped += delta
	q.writes++
}
