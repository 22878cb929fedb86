package watch

import (
	"math"
	"sort"
	"strings"

	"github.com/drystone-store/drystone/internal/base/persistent/deque"
	"github.com/drystone-store/drystone/internal/gateway/budget"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Position is a place in the order of all changes: just after the change that has this Op and Part.
// Part orders the changes of one op.
type Position struct{ Op, Part uint64 }

// After returns the position after all changes of an op.
func After(op uint64) Position { return Position{op, math.MaxUint64} }

func positionOf(c *keyspace.Change) Position { return Position{c.Op, c.Part} }

func (p Position) before(q Position) bool { return p.Op < q.Op || p.Op == q.Op && p.Part < q.Part }

const (
	// batchChanges is the target number of changes in a batch. A batch grows beyond it to include all
	// changes of its last op.
	batchChanges = 64
	// freeBytes is how much a watcher may hold without a claim on the budget. So a watcher with a
	// small backlog is not ended when slow watchers of other keys have used up the budget.
	freeBytes = 32 << 10
)

// Watcher tracks one client's position in the changes of the keys with a prefix. Only one goroutine
// may use it.
type Watcher struct {
	hub    *Hub
	prefix string
	exact  bool // prefix is the whole key
	onEnd  func()
	ready  chan struct{}
	taken  Position // the end of the batch that Next returned last

	// Guarded by hub.mu.
	sent      Position          // all changes up to here have been sent to the client
	idle      bool              // no matching change follows the position sent
	woken     bool              // a change has come since Next last read the history
	ended     bool              // it has lost a change, or was closed
	held      []keyspace.Change // unsent changes that have left the watch history
	heldBytes int64
	claim     budget.Claim
}

func (w *Watcher) matches(key string) bool {
	return key == w.prefix || !w.exact && strings.HasPrefix(key, w.prefix)
}

// Ready returns a channel that receives when Next may have changes.
func (w *Watcher) Ready() <-chan struct{} { return w.ready }

// Next returns the next batch of changes, in order, or nil if there are none yet. A batch never
// ends in the middle of an op. The call confirms that the previous batch has been sent. It returns
// ErrCompacted if the watcher has lost a change.
func (w *Watcher) Next() ([]keyspace.Change, error) {
	h := w.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	for w.confirm(); !w.ended && !w.idle; w.confirm() {
		// Fork the history, to scan it without the lock. After a fork only the new deque may be modified,
		// so the hub continues with the new deque, and the scan reads the old one.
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

// scan returns the next batch of matching changes: first from held, and then from the part of the
// watch history that follows the position after. It advances w.taken past every change that it has
// examined.
func (w *Watcher) scan(
	held []keyspace.Change, history *deque.Deque[keyspace.Change], after Position,
) (batch []keyspace.Change) {
	add := func(c keyspace.Change) bool {
		if len(batch) >= batchChanges && c.Op != w.taken.Op {
			return false
		}
		if w.taken = positionOf(&c); w.matches(c.Key) {
			// Copy the change, so that a slow client does not keep other changes in memory with it.
			batch = append(batch, c.Detached())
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

// confirm advances w.sent to the end of the batch that Next returned last, and releases the held
// changes up to there.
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

// wake signals the watcher that the matching change c has arrived. If the watcher was idle, it has
// sent all earlier matching changes, so its position moves to just before c.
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

// hold keeps a change that leaves the watch history before the watcher has sent it. It ends the
// watcher instead if its backlog exceeds HistoryBytes or the budget.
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
