package watch

import (
	"math"
	"sort"
	"strings"

	"github.com/drystone-store/drystone/internal/base/persistent/deque"
	"github.com/drystone-store/drystone/internal/gateway/budget"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Position is a place in the order of all changes: after one part of an op.
type Position struct{ Op, Part uint64 }

// After returns the position after all changes of an op.
func After(op uint64) Position { return Position{op, math.MaxUint64} }

func positionOf(c *keyspace.Change) Position { return Position{c.Op, c.Part} }

func (p Position) before(q Position) bool { return p.Op < q.Op || p.Op == q.Op && p.Part < q.Part }

const (
	// batchChanges is the size at which a batch ends with the op that it has reached.
	batchChanges = 64
	// freeBytes is how much a watcher may hold without the budget, so that slow watchers of other
	// keys do not end it.
	freeBytes = 32 << 10
)

// Watcher is one client's place in the changes of keys with a prefix. One goroutine uses it.
type Watcher struct {
	hub    *Hub
	prefix string
	exact  bool // prefix is the whole key
	onEnd  func()
	ready  chan struct{}
	taken  Position // the end of the batch that Next returned last

	// Guarded by hub.mu.
	sent      Position          // the client has been sent all up to here
	idle      bool              // no change after sent has the prefix
	woken     bool              // a change has come since Next last read the history
	ended     bool              // it has lost a change, or was closed
	held      []keyspace.Change // after sent, and no longer in the history
	heldBytes int64
	claim     budget.Claim
}

func (w *Watcher) matches(key string) bool {
	return key == w.prefix || !w.exact && strings.HasPrefix(key, w.prefix)
}

// Ready returns a channel that receives when Next may have changes.
func (w *Watcher) Ready() <-chan struct{} { return w.ready }

// Next returns the next changes, in order and never a part of an op, or none if there are none yet.
// The call confirms that the previous batch has been sent. It returns ErrCompacted if the watcher
// has lost a change.
func (w *Watcher) Next() ([]keyspace.Change, error) {
	h := w.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	for w.confirm(); !w.ended && !w.idle; w.confirm() {
		// After a fork only the new side may be changed, so the hub goes on with it.
		history, held, after := h.history, w.held, w.sent
		h.history, w.woken = deque.Fork(&history), false
		h.mu.Unlock() // a scan may be long, and the applier must not wait for it
		batch := w.scan(held, &history, after)
		h.mu.Lock()
		if len(batch) > 0 {
			return batch, nil
		}
		w.idle = !w.woken
	}
	if w.ended {
		return nil, ErrCompacted
	}
	return nil, nil
}

// scan returns a batch of the held changes and of those in the history after a position.
func (w *Watcher) scan(
	held []keyspace.Change, history *deque.Deque[keyspace.Change], after Position,
) (batch []keyspace.Change) {
	add := func(c keyspace.Change) bool {
		if len(batch) >= batchChanges && c.Op != w.taken.Op {
			return false
		}
		if w.taken = positionOf(&c); w.matches(c.Key) {
			batch = append(batch, c.Detached()) // a slow client keeps it for long
		}
		return true
	}
	for _, c := range held {
		if !add(c) {
			return batch
		}
	}
	i := sort.Search(deque.Len(history), func(i int) bool {
		c := deque.At(history, i)
		return after.before(positionOf(&c))
	})
	for i < deque.Len(history) && add(deque.At(history, i)) {
		i++
	}
	return batch
}

// confirm moves past the batch that was taken, and releases what was held of it.
func (w *Watcher) confirm() {
	if w.sent.before(w.taken) {
		w.sent = w.taken
	}
	for len(w.held) > 0 && !w.sent.before(positionOf(&w.held[0])) {
		w.heldBytes -= bytesOf(&w.held[0])
		w.held[0], w.held = keyspace.Change{}, w.held[1:]
	}
	if len(w.held) == 0 {
		w.held = nil
	}
	w.claim.Set(max(0, w.heldBytes-freeBytes))
}

// wake signals a new change. An idle watcher skips all that came before it.
func (w *Watcher) wake(c keyspace.Change) {
	if w.idle {
		w.sent, w.idle = Position{c.Op, c.Part - 1}, false
	}
	w.woken = true
	select {
	case w.ready <- struct{}{}:
	default:
	}
}

// hold keeps a change that leaves the history, or ends the watcher if it is too far behind.
func (w *Watcher) hold(c keyspace.Change) {
	w.heldBytes += bytesOf(&c)
	if w.heldBytes > HistoryBytes+bytesOf(&c) || !w.claim.Try(w.heldBytes-freeBytes) {
		w.end()
		return
	}
	w.held = append(w.held, c.Detached())
}

func (w *Watcher) end() {
	if !w.ended {
		w.ended, w.held, w.heldBytes = true, nil, 0
		w.claim.Release()
		w.onEnd()
	}
}

// Close ends the watcher. Call it once.
func (w *Watcher) Close() {
	h := w.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	w.ended, w.held = true, nil
	w.claim.Release()
	delete(h.byPrefix[w.prefix], w)
	if len(h.byPrefix[w.prefix]) == 0 {
		delete(h.byPrefix, w.prefix)
	}
	h.count(len(w.prefix), -1)
}
