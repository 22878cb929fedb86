package host

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// Events is what has happened since the loop looked last. It is handled in the order of the fields.
type Events struct {
	SkippedTicks int // passed while the node was idle: see Host.IdleTicks

	SuspendedMs uint64 // with any tick or stale read: see replica.Replica.SetSuspended

	Space     api.Space // what the log has left; it stays until it is set again
	Persisted uint64    // the number of the last raft.Append that is durable
	Received  []Received
	Lost      []raft.NodeID // peers whose connection broke
	Applied   []Applied
	Saved     []raft.SnapshotMeta
	Shipped   []Shipped
	Calls     []func() // for the loop to call, because they use the host or the replica
	Drain     bool     // the node is about to stop: it takes no more requests
	Writes    []Write
	Reads     []Read
	Cancelled []replica.Ticket // whose callers have left, or seem to have: each is answered now
	Ticked    bool
	Calendar  uint64 // with any tick: the node's wall clock, in ms since 1970
	Applying  uint64 // with Ticked: see replica.Replica.SetApplying
	Restoring bool   // with Ticked: the applier is loading a received snapshot

	SnapshotBehind bool // Snapshots.ShouldDelayEntries
}

// Received is what a peer sent in one piece.
type Received struct {
	From        raft.NodeID
	Incarnation string // of the peer's data directory
	Messages    []wire.Message
}

// Applied is what the applier has done: it has applied entries, or restored a snapshot.
type Applied struct {
	Entries  []statemachine.EntryDone
	Restored *Restored
}

// Restored says that a received snapshot has replaced the state.
type Restored struct {
	Point  statemachine.Point
	Hash   uint64                                   // statemachine.State.ComparedHash
	Config []byte                                   // the encoded membership in it
	Lookup func(number uint64) ([]api.Result, bool) // the results of this node's batches in it
}

// Shipped is the end of a shipment.
type Shipped struct {
	To   raft.NodeID
	Meta raft.SnapshotMeta
	OK   bool
}

// Empty drops all events but Space, and keeps their memory for the next ones.
func (e *Events) Empty() {
	*e = Events{
		Space: e.Space, Received: emptied(e.Received), Lost: emptied(e.Lost),
		Applied: emptied(e.Applied), Saved: emptied(e.Saved),
		Shipped: emptied(e.Shipped), Calls: emptied(e.Calls), Writes: emptied(e.Writes),
		Reads: emptied(e.Reads), Cancelled: emptied(e.Cancelled),
	}
}

func emptied[T any](s []T) []T {
	clear(s)
	return s[:0]
}
