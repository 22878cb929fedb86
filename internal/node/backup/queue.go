package backup

import (
	"slices"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/raft"
)

const (
	// maxQueueBytes limits the size of the entries that wait to be written to the folder. They share
	// their data with the node's log, for as long as the log keeps them in memory.
	maxQueueBytes = 32 << 20
	// wakeBytes is the size of the queued entries at which Continuous writes them at once, instead of
	// at its next tick.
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
	entries []Entry // consecutive entries; the newest has the index last
	last    uint64  // the node's applied index
	bytes   int
	clock   entryClock
}

// Start describes a node that has loaded its data, and has not applied an entry yet.
type Start struct {
	Cluster   string
	Node      uint64
	Applied   uint64        // the index of the node's snapshot, or 0
	Committed uint64        // the commit index on its disk; it replays its log up to there
	IsNew     bool          // the node has no snapshot and no entries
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

// replayEnd returns the index up to which the node replays its own log after a start, but at least
// 1. A full backup at a lower index would be out of date at once, so none is made.
func (q *Queue) replayEnd() uint64 { return max(1, q.start.Committed) }

// Start stores s, and lets Continuous begin to write. It must be called once, before Add and Skip.
func (q *Queue) Start(s Start) {
	if q != nil {
		q.start, q.last = s, s.Applied
		close(q.started)
	}
}

// Add queues the entries that were just applied. done has one result for each of the last len(done)
// entries. Add ignores the entries before those, which a snapshot had already covered.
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
	// Always keep two entries, so that even entries of the maximum size can pass through the queue.
	for q.bytes > maxQueueBytes && len(q.entries) > 2 {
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

// bounds returns the range of the queued entries: their indexes are above dropped, and at most
// last.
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
