package stats

import (
	"hash/maphash"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// The store reports slow operations as it executes them, including writes that another node or
// protocol has accepted. It does not know the Redis command or the client, which are not in the
// Raft log. If a connection of this node sent the operation, it adds both to the entry afterwards
// (Claim).

// MaxSlowEntries is how many entries a SlowLog holds.
const MaxSlowEntries = 128

// SlowLog holds a node's latest slow operations. It implements execution.Profiler. The zero value
// is an empty log.
type SlowLog struct {
	nextID atomic.Int64

	mu      sync.Mutex
	entries []SlowEntry // newest first
}

// SlowEntry is an operation that has run for more than execution.SlowMicros.
type SlowEntry struct {
	ID, UnixSeconds int64 // set by Add
	Micros          int64
	redis.Subject
	Sender

	hash uint64 // of the encoded operation
}

// Sender identifies the command and the client that an operation came from. If the client is not
// known, Address is empty, and Command is the name of the operation.
type Sender struct{ Command, Address, ClientName string }

var slowSeed = maphash.MakeSeed()

// Micros returns a monotonic time in microseconds.
func (*SlowLog) Micros() int64 { return time.Since(processStart).Microseconds() }

// Slow adds an entry for an operation that the store reports as slow. The entry has no client until
// Claim sets one.
func (l *SlowLog) Slow(o *execution.Operation, encoded []byte, micros int64) {
	l.Add(SlowEntry{
		Micros: micros, Subject: dispatch.SubjectOf(o, encoded), Sender: Sender{Command: o.Name},
		hash: maphash.Bytes(slowSeed, encoded),
	})
}

// Add adds an entry, and drops the oldest one if the log is full.
func (l *SlowLog) Add(e SlowEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e.ID = l.nextID.Add(1) - 1
	e.UnixSeconds = time.Now().Unix()
	l.entries = slices.Insert(l.entries[:min(len(l.entries), MaxSlowEntries-1)], 0, e)
}

// NextID returns the ID that the next entry gets.
func (l *SlowLog) NextID() int64 { return l.nextID.Load() }

// Newest returns a copy of at most count entries, newest first.
func (l *SlowLog) Newest(count int64) []SlowEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.entries[:min(count, int64(len(l.entries)))])
}

// Reset deletes all entries. Their IDs are not reused.
func (l *SlowLog) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}

// Claim sets client as the sender of the entries that its request has caused. fromID is the result
// of NextID at the request's start. operations yields each encoded operation of the request, with
// the name of its command.
func (l *SlowLog) Claim(fromID int64, client Sender, operations iter.Seq2[[]byte, string]) {
	unclaimed := map[uint64]int{}
	for _, e := range l.Newest(MaxSlowEntries) {
		if e.ID >= fromID {
			unclaimed[e.hash]++
		}
	}
	for encoded, command := range operations {
		if hash := maphash.Bytes(slowSeed, encoded); unclaimed[hash] > 0 {
			unclaimed[hash]--
			client.Command = command
			l.setSender(fromID, hash, client)
		}
	}
}

// setSender sets the sender of one entry: the oldest that has an ID of at least fromID, the given
// hash, and no client yet.
func (l *SlowLog) setSender(fromID int64, hash uint64, s Sender) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := len(l.entries) - 1; i >= 0; i-- {
		if e := &l.entries[i]; e.ID >= fromID && e.hash == hash && e.Address == "" {
			e.Sender = s
			return
		}
	}
}
