// Package watch delivers the changes of keys to the watchers of one node.
//
// A Hub keeps the latest changes in the watch history, which all watchers share. It finds the
// watchers of a key by the key's prefixes, so a change causes work only for the watchers that it
// concerns. A slow watcher has a position in the history, not a copy of it. If a change leaves the
// history before a watcher has sent it, the hub holds the change for that watcher, and charges it
// to the node's byte budget.
//
// The waiters for a lock are not watchers. They form a queue, and a deletion of the key wakes only
// the first waiter (queue.go).
//
// The history is not replicated: a node has the changes that it has applied itself since it started
// or restored a snapshot.
//
// Each applied change enters the history, and wakes the watchers of its key (hub.go: Changed).
package watch

import (
	"cmp"
	"errors"
	"slices"
	"sync"

	"github.com/drystone-store/drystone/internal/base/persistent/deque"
	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/gateway/budget"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// HistoryBytes bounds the size of the watch history. The size of a change is that of its key and
// value, plus 64 bytes.
const HistoryBytes = 16 << 20

func bytesOf(c *keyspace.Change) int64 { return int64(len(c.Key) + len(c.Value) + 64) }

// ErrCompacted means that the history no longer has all changes after a position.
var ErrCompacted = errors.New("the requested changes were compacted out of the watch history")

// Hub is the keyspace.Observer of one node. Its methods may be called from any goroutine.
type Hub struct {
	budget   *budget.Budget
	maxBytes int64 // the size limit of the watch history

	mu       sync.Mutex
	history  deque.Deque[keyspace.Change] // the newest is the top
	bytes    int64
	since    Position // the history has all changes after it
	lastOp   uint64   // the op of the last change
	byPrefix map[string]map[*Watcher]struct{}
	lengths  []int // the distinct lengths of the prefixes in byPrefix, ascending
	ofLength map[int]int
	watchers int
	added    int64 // bytes added to the history since turnover was last closed
	turnover chan struct{}
	queues   map[string]*queue // by key
}

// NewHub returns a hub that charges the backlogs of slow watchers to b. The watch history takes at
// most HistoryBytes, and at most its share of memoryBytes, the node's memory. If memoryBytes is 0,
// only the first limit applies.
func NewHub(b *budget.Budget, memoryBytes int64) *Hub {
	return &Hub{
		maxBytes: min(HistoryBytes, cmp.Or(shares.WatchHistory.Of(memoryBytes), HistoryBytes)),
		budget:   b, since: After(0), byPrefix: map[string]map[*Watcher]struct{}{},
		ofLength: map[int]int{}, turnover: make(chan struct{}), queues: map[string]*queue{},
	}
}

// Attach makes the hub the observer of a machine, if that is a store.
func (h *Hub) Attach(machine any) {
	if s, ok := machine.(*store.Store); ok {
		s.Observe(h)
	}
}

// Changed adds changes to the history, and wakes the watchers of their keys.
func (h *Hub) Changed(changes []keyspace.Change) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range changes {
		c := &changes[i]
		deque.PushTop(&h.history, *c)
		h.bytes, h.added, h.lastOp = h.bytes+bytesOf(c), h.added+bytesOf(c), c.Op
		h.eachWatcher(c, (*Watcher).wake)
		h.updateQueue(c)
		for h.bytes > h.maxBytes {
			oldest := deque.PopBottom(&h.history)
			h.bytes, h.since = h.bytes-bytesOf(&oldest), positionOf(&oldest)
			h.eachWatcher(&oldest, (*Watcher).hold)
		}
	}
	if h.added >= h.maxBytes/2 {
		close(h.turnover)
		h.added, h.turnover = 0, make(chan struct{})
	}
}

// Restored is called when the keys have changed without a list of the changes, as after a snapshot
// or a flush. lastOp is the op of the last change. Unless the hub has already seen that change,
// Restored drops the watch history, and ends the watchers that may have missed changes. It also
// wakes all waiters, because their keys may be gone.
func (h *Hub) Restored(lastOp uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if lastOp == h.lastOp {
		return
	}
	h.history, h.bytes, h.since, h.lastOp = deque.Deque[keyspace.Change]{}, 0, After(lastOp),
		lastOp
	for _, q := range h.queues {
		h.wake(q, q.waiters.Len())
	}
	for _, watchers := range h.byPrefix {
		for w := range watchers {
			if w.sent.before(h.since) {
				w.end()
			}
		}
	}
}

// Turnover returns a channel that is closed when half of the watch history has been replaced. A
// watcher should then send its current position to its client. Otherwise the client's last position
// would leave the history, and the client could not resume after a failure.
func (h *Hub) Turnover() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.turnover
}

// Watchers returns the number of watchers.
func (h *Hub) Watchers() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.watchers
}

// Watch returns a watcher for the keys that begin with prefix, which receives the changes that
// follow the position after. It returns ErrCompacted if the watch history no longer has all of
// those changes. The hub calls ended, which must not block, if the watcher loses a change. The
// caller must Close the watcher.
func (h *Hub) Watch(prefix string, after Position, ended func()) (*Watcher, error) {
	return h.watch(prefix, false, after, ended)
}

// WatchKey is like Watch, for one key.
func (h *Hub) WatchKey(key string, after Position, ended func()) (*Watcher, error) {
	return h.watch(key, true, after, ended)
}

func (h *Hub) watch(prefix string, exact bool, after Position, ended func()) (*Watcher, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if after.before(h.since) {
		return nil, ErrCompacted
	}
	w := &Watcher{
		hub: h, prefix: prefix, exact: exact, sent: after, idle: after.Op > h.lastOp, onEnd: ended,
		claim: h.budget.Claim(), ready: make(chan struct{}, 1),
	}
	if h.byPrefix[prefix] == nil {
		h.byPrefix[prefix] = map[*Watcher]struct{}{}
	}
	h.byPrefix[prefix][w] = struct{}{}
	h.count(len(prefix), 1)
	return w, nil
}

// count updates the totals for a watcher that is added (by is 1) or removed (by is -1). length is
// the length of the watcher's prefix.
func (h *Hub) count(length, by int) {
	h.watchers += by
	h.ofLength[length] += by
	switch at, found := slices.BinarySearch(h.lengths, length); {
	case !found:
		h.lengths = slices.Insert(h.lengths, at, length)
	case h.ofLength[length] == 0:
		h.lengths = slices.Delete(h.lengths, at, at+1)
	}
}

// eachWatcher calls visit for each watcher that matches the key of c, and has not sent c yet. It
// makes one map lookup for each distinct prefix length. visit gets a copy of the change, because
// otherwise every c would escape to the heap.
func (h *Hub) eachWatcher(c *keyspace.Change, visit func(*Watcher, keyspace.Change)) {
	for _, length := range h.lengths {
		if length > len(c.Key) {
			return
		}
		for w := range h.byPrefix[c.Key[:length]] {
			if !w.ended && w.matches(c.Key) && w.sent.before(positionOf(c)) {
				visit(w, *c)
			}
		}
	}
}
