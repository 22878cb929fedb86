package watch

import (
	"container/list"
	"time"

	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// turnTimeout is how long woken waiters have to create the key. After it, the hub wakes twice as
// many waiters as before, so n waiters that hang delay the others by only log n timeouts.
const turnTimeout = 250 * time.Millisecond

// queue holds this node's waiters for one key, in order of arrival. It is never empty. A wake-up
// is only a hint: the conditional write in the log decides which client gets the key.
type queue struct {
	key      string
	waiters  list.List   // of *Waiter
	observed bool        // the key has changed since the queue began
	nextTurn *time.Timer // wakes the next waiters; nil unless the key is missing
}

// Waiter is a client that waits to be woken, so that it can try to create a key, such as a lock.
type Waiter struct {
	hub   *Hub
	queue *queue
	place *list.Element // nil once it has left the queue; guarded by hub.mu
	turn  chan struct{}
}

// Enqueue adds a waiter for the deletion or expiry of a key. The caller must then read the key,
// call FoundMissing if it does not exist, and Close the waiter in the end.
func (h *Hub) Enqueue(key string) *Waiter {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.queues[key] == nil {
		h.queues[key] = &queue{key: key}
	}
	w := &Waiter{hub: h, queue: h.queues[key], turn: make(chan struct{})}
	w.place = w.queue.waiters.PushBack(w)
	return w
}

// Turn returns a channel that is closed when the waiter should try to create the key.
func (w *Waiter) Turn() <-chan struct{} { return w.turn }

// FoundMissing reports that the caller's read did not find the key, and starts waking the waiters.
// It does nothing if the queue has seen a change of the key, because that change may be newer than
// the read.
func (w *Waiter) FoundMissing() {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	if q := w.queue; !q.observed && q.nextTurn == nil {
		w.hub.wake(q, 1)
	}
}

// Close removes the waiter from its queue.
func (w *Waiter) Close() {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	w.leave()
}

func (w *Waiter) leave() {
	if w.place == nil {
		return
	}
	q := w.queue
	q.waiters.Remove(w.place)
	if w.place = nil; q.waiters.Len() == 0 {
		q.stopTurns()
		delete(w.hub.queues, q.key)
	}
}

func (q *queue) stopTurns() {
	if q.nextTurn != nil {
		q.nextTurn.Stop()
		q.nextTurn = nil
	}
}

// updateQueue starts or stops the wake-ups for a key that has changed.
func (h *Hub) updateQueue(c *keyspace.Change) {
	if q := h.queues[c.Key]; q != nil {
		q.stopTurns()
		if q.observed = true; c.Event != keyspace.Put {
			h.wake(q, 1)
		}
	}
}

// wake wakes the first n waiters, and removes them from the queue. If waiters remain, it schedules
// a wake-up for 2n more after turnTimeout.
func (h *Hub) wake(q *queue, n int) {
	for range min(n, q.waiters.Len()) {
		w := q.waiters.Front().Value.(*Waiter)
		close(w.turn)
		w.leave()
	}
	if q.waiters.Len() == 0 {
		return
	}
	var timer *time.Timer
	timer = time.AfterFunc(turnTimeout, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if q.nextTurn == timer {
			h.wake(q, 2*n)
		}
	})
	q.nextTurn = timer
}
