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

// Of returns the fraction s of bytes.
func (s Share) Of(bytes int64) int64 { return bytes / s.denominator * s.numerator }

// Shares of the node's memory.
var (
	// The live heap.
	StoreHeap   = Share{2, 3} // from here on, writes are refused
	ServiceHeap = Share{1, 2} // the same for a service, whose snapshot may copy its state
	TightHeap   = Share{1, 3} // from here on, frozen states must be short-lived
	// A node that is embedded in another program accepts writes, even if the shared heap is full,
	// while its own data and log take less than EmbeddedNode.
	EmbeddedNode = Share{1, 16}

	// The state.
	StoreData     = Share{1, 4} // the default of --max-data-bytes
	ServiceData   = Share{1, 8} // the same for a service
	Deduplication = Share{1, 4} // the default of --max-requests-bytes
	WatchHistory  = Share{1, 16}

	// One Redis request.
	Request    = Share{1, 16}  // the default of --max-script-bytes
	RedisValue = Share{1, 256} // the default of --max-value-bytes with a Redis port

	// The log.
	Segment           = Share{1, 16} // the default of --segment-bytes: a start reads whole segments
	TrailingLog       = Share{1, 64} // the default of --trailing-bytes
	UnappliedLog      = Share{1, 16} // committed entries that wait for a follower's applier
	LogSinceSnapshot  = Share{1, 16} // this much log makes the next snapshot due
	LogDuringSnapshot = Share{1, 32} // how far a follower's log may outrun a snapshot in progress
	WriteReserve      = Share{1, 32} // for small writes while a service cannot save its state
	PostponedLog      = Share{1, 3}  // ends the postponement of a snapshot that got no bytes
	RetainedLog       = Share{1, 6}  // for followers that catch up

	// Clients.
	Connections       = Share{1, 4}   // all connections, counted at a fixed size each
	ConnectionBuffers = Share{1, 16}  // the connections' memory beyond that fixed size
	AnonymousBuffers  = Share{1, 128} // the same for connections that have shown no token
	Inflight          = Share{1, 16}  // the default of --max-inflight-bytes
)

// RequestRoom returns the size of the largest request that fits on a node, given its memory and the
// size of its data. A request is copied several times on its way through the log, and each node may
// send one at the same time.
func RequestRoom(memory, data int64) int64 { return (memory - 3*data) / 20 }

// The defaults on a node with enough memory.
const (
	MaxDefaultInflight = 64 << 20
	MaxDefaultRequest  = 256 << 20
	MaxDefaultValue    = 8 << 20
)

// Separate pools, as shares of --max-inflight-bytes. A request holds its body while it is queued,
// and a client decides how long it blocks or keeps a transaction open. In a common pool, blocked
// pops could therefore shut out the push that wakes them.
var (
	ByteBudget      = Share{1, 1} // large bodies and replies, watchers and subscribers
	QueuedRequests  = Share{1, 1} // requests on their way through the log
	BlockedRequests = Share{1, 1} // a share of QueuedRequests
	RedisState      = Share{1, 1} // open transactions, and the names of blocked commands
)

// Shares of the byte budget.
var (
	Subscriptions  = Share{1, 4}
	UnsentMessages = Share{1, 2}
	// UnmatchedMessages comes on top of the budget, because the applier must not wait for the budget.
	UnmatchedMessages = Share{1, 1}
)

// SharedFrozenStates limits the frozen states that a node streams to clients. Each kind of use may
// hold one state, and all kinds together may hold this many more. The limit is a count and not a
// size, because the memory of a frozen state depends on how much the live state changes while it is
// held.
const SharedFrozenStates = 3
