package backup

import (
	"slices"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/raft"
)

const (
	// maxQueueBytes bounds the entries that wait for the folder. They share their data with the
	// node's log for as long as that is in memory.
	maxQueueBytes = 32 << 20
	// wakeBytes is the backlog at which Continuous does not wait for its next tick.
	wakeBytes = 2 << 20
	// entryOverhead is about the size of an Entry without its data.
	entryOverhead = 128
)

// Queue passes applied entries from a node's applier to Continuous. Its methods never wait for the
// folder: when the queue is full, it drops its oldest entries. A nil Queue ignores all calls.
type Queue struct {
	started chan struct{} // closed once start is set
	start   Start
	backlog chan struct{} // signals that wakeBytes are queued
	jumped  chan struct{} // signals that the replay has ended, or that a snapshot was installed

	mu      sync.Mutex
	entries []Entry // consecutive, up to last
	last    uint64  // the node's applied index
	bytes   int
	clock   entryClock
}

// Start describes a node that has loaded its data, and has not applied an entry yet.
type Start struct {
	Cluster   string
	Node      uint64
	Applied   uint64        // the index of its snapshot, or 0
	Committed uint64        // it replays its log up to here without a leader
	IsNew     bool          // it has no snapshot and no entries
	Members   []raft.NodeID // the voters as of Applied
}

// NewQueue returns an empty queue.
func NewQueue() *Queue {
	return &Queue{
		started: make(chan struct{}), backlog: make(chan struct{}, 1), jumped: make(chan struct{}, 1),
	}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// replayEnd returns the index at which the node has replayed its log after a start, and at least 1.
// A full backup is not worth making earlier, because it would be out of date at once.
func (q *Queue) replayEnd() uint64 { return max(1, q.start.Committed) }

// Start stores s, and lets Continuous begin to write. It must be called once, before Add and Skip.
func (q *Queue) Start(s Start) {
	if q != nil {
		q.start, q.last = s, s.Applied
		close(q.started)
	}
}

// Add appends the entries that were just applied. done has the results of the last len(done)
// entries. The earlier entries are left out, because a snapshot already covered them.
func (q *Queue) Add(entries []raft.Entry, done []statemachine.EntryDone) {
	if q == nil {
		return
	}
	now := time.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	for i, e := range entries[len(entries)-len(done):] {
		d := &done[i]
		q.entries = append(q.entries, Entry{
			Entry: e, Time: q.clock.next(WallTime(d.Calendar, d.LogTime, now)), Skipped: d.Skipped,
		})
		q.last, q.bytes = d.Index, q.bytes+entryOverhead+len(e.Data)
		if d.Index == q.replayEnd() {
			signal(q.jumped)
		}
	}
	for q.bytes > maxQueueBytes && len(q.entries) > 2 { // the largest entries must fit too
		q.dropOldest()
	}
	if q.bytes >= wakeBytes {
		signal(q.backlog)
	}
}

// Skip records that a snapshot from the leader has advanced the state to index.
func (q *Queue) Skip(index uint64) {
	if q == nil {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.entries, q.last, q.bytes = nil, index, 0
	signal(q.jumped)
}

func (q *Queue) dropOldest() {
	q.bytes -= entryOverhead + len(q.entries[0].Data)
	q.entries[0] = Entry{}
	q.entries = q.entries[1:]
}

// bounds returns the indexes between which the queue has all entries: those above dropped, up to
// and including last.
func (q *Queue) bounds() (dropped, last uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.last - uint64(len(q.entries)), q.last
}

// peek returns the queued entries from index first up to index last, without removing them, and
// stops after about wakeBytes. It returns nil if the entry at first is not queued.
func (q *Queue) peek(first, last uint64) []Entry {
	q.mu.Lock()
	defer q.mu.Unlock()
	if first > q.last || q.last-first >= uint64(len(q.entries)) {
		return nil
	}
	rest := q.entries[len(q.entries)-1-int(q.last-first):]
	n := 0
	for bytes := 0; n < len(rest) && uint64(rest[n].Index) <= last && bytes < wakeBytes; n++ {
		bytes += entryOverhead + len(rest[n].Data)
	}
	return slices.Clone(rest[:n])
}

// release drops the entries up to and including index.
func (q *Queue) release(index uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.entries) > 0 && uint64(q.entries[0].Index) <= index {
		q.dropOldest()
	}
}
