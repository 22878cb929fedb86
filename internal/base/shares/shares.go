// Package shares is the table of how a node divides its memory. docs/reference/limits.md has the
// shares that operators can set.
//
// Shares are upper bounds and not reservations, so they add up to more than the whole. If too many
// fill at once, the live heap reaches StoreHeap or ServiceHeap, and the node refuses writes.
//
// The shares of the log count the bytes of its entries, not disk space. On disk, every append takes
// at least 4 KiB, so if writes are small, the entries that --trailing-bytes keeps can take 40 times
// their own size there.
package shares

// Share is a fraction.
type Share struct{ numerator, denominator int64 }

// Of returns this share of the given number of bytes.
func (s Share) Of(bytes int64) int64 { return bytes / s.denominator * s.numerator }

// Shares of the node's memory.
var (
	// Thresholds for the live heap.
	StoreHeap   = Share{2, 3} // above this share, a store refuses writes
	ServiceHeap = Share{1, 2} // lower for a service, whose snapshot may copy its state
	TightHeap   = Share{1, 3} // above this, frozen copies of the state must be short-lived
	// A node that is embedded in another program accepts writes, even if the shared heap is full,
	// while its own data and log take less than EmbeddedNode.
	EmbeddedNode = Share{1, 16}

	// Limits on the replicated state.
	StoreData     = Share{1, 4} // the default of --max-data-bytes
	ServiceData   = Share{1, 8} // the default of --max-data-bytes for a service
	Deduplication = Share{1, 4} // the default of --max-requests-bytes
	WatchHistory  = Share{1, 16}

	// Limits on one Redis request.
	Request    = Share{1, 16}  // the default of --max-script-bytes
	RedisValue = Share{1, 256} // the default of --max-value-bytes with a Redis port

	// Limits on the Raft log.

	// Segment gives the default of --segment-bytes. It depends on memory because a starting node reads
	// whole segments.
	Segment          = Share{1, 16}
	TrailingLog      = Share{1, 64} // the default of --trailing-bytes
	UnappliedLog     = Share{1, 16} // committed entries that wait for a follower's applier
	LogSinceSnapshot = Share{1, 16} // this much log makes the next snapshot due
	// LogDuringSnapshot bounds how far a follower's log may grow ahead of a snapshot that is being
	// written, before the follower delays new entries.
	LogDuringSnapshot = Share{1, 32}
	// WriteReserve is the memory for the small writes that a service still accepts while it cannot
	// save a snapshot.
	WriteReserve = Share{1, 32}
	RetainedLog  = Share{1, 6} // log that is kept for followers that are catching up

	// Limits on clients.
	Connections       = Share{1, 4}   // all connections, counted at a fixed size each
	ConnectionBuffers = Share{1, 16}  // the connections' buffers, beyond their fixed size
	AnonymousBuffers  = Share{1, 128} // the buffers of connections that have presented no token
	Inflight          = Share{1, 16}  // the default of --max-inflight-bytes
)

// RequestRoom returns the size of the largest request that fits on a node, given its memory and the
// size of its data. A request is copied several times on its way through the log, and each node may
// send one at the same time.
func RequestRoom(memory, data int64) int64 { return (memory - 3*data) / 20 }

// Upper bounds on the defaults that are derived from the shares Inflight, Request and RedisValue.
const (
	MaxDefaultInflight = 64 << 20
	MaxDefaultRequest  = 256 << 20
	MaxDefaultValue    = 8 << 20
)

// Separate memory pools, each sized as a share of --max-inflight-bytes. They are separate because a
// client decides how long it blocks or keeps a transaction open, and a request holds its body while
// it is queued. With one common pool, blocked pops could use up the memory and shut out the push
// that would wake them.
var (
	ByteBudget      = Share{1, 1} // large bodies and replies, watchers and subscribers
	QueuedRequests  = Share{1, 1} // requests on their way through the log
	BlockedRequests = Share{1, 1} // blocked requests, as a share of the QueuedRequests pool
	RedisState      = Share{1, 1} // open transactions, and the names of blocked commands
)

// Shares of the byte budget.
var (
	Subscriptions  = Share{1, 4}
	UnsentMessages = Share{1, 2}
	// UnmatchedMessages limits the published messages that have been applied, but not yet dispatched
	// to subscribers. They do not count against the byte budget, because the applier must not wait for
	// it.
	UnmatchedMessages = Share{1, 1}
)

// SharedFrozenStates limits the frozen copies of the state that a node keeps for clients. Each use
// (backup, export, large reply, long read-only script) may hold one copy, and all uses together may
// hold this many more. The limit is a count and not a size, because the memory of a frozen copy
// depends on how much the live state changes while the copy is held.
const SharedFrozenStates = 3
