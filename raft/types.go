package raft

// These are types of their own, so that an Index cannot be passed as a Term.
type (
	// NodeID identifies a node. Zero means no node.
	NodeID uint64
	// Term is an election term (§5.1). It is zero before the first election.
	Term uint64
	// Index is a position in the log (§5.3). The first entry has index 1.
	Index uint64
)

// EntryKind determines how Entry.Data is interpreted.
type EntryKind uint8

const (
	// EntryCommand is for the state machine.
	EntryCommand EntryKind = iota
	// EntryNoop has no data: the first entry of each leader (§8).
	EntryNoop
	// EntryConfig is for raft itself: an encoded Members (§6).
	EntryConfig
)

// Entry is an entry of the log (§5.3). Its Data must not be changed.
type Entry struct {
	Index Index
	Term  Term
	Kind  EntryKind
	Data  []byte
}

// HardState is Figure 2's "persistent state on all servers", without the log.
type HardState struct {
	CurrentTerm Term
	VotedFor    NodeID
}

// Members is a cluster configuration. During joint consensus (§6, C-old,new), Voters are the old
// voters and Next the new ones; otherwise Next is empty. Each list is sorted in ascending order.
// Directory is opaque data that the host stores with the configuration, at most MaxDirectoryBytes.
// A Members must not be modified after it is created.
type Members struct {
	Voters, Next, Learners []NodeID
	Directory              []byte
}

// MaxDirectoryBytes is the maximum size of Members.Directory, so that a configuration fits into one
// message.
const MaxDirectoryBytes = 128 << 10

// SnapshotMeta describes a snapshot (§7), which the host stores and sends. The zero value is the
// empty state before index 1.
type SnapshotMeta struct {
	LastIncludedIndex Index
	LastIncludedTerm  Term
	Members           Members // as of LastIncludedIndex
}

// Role is the role of a node in its current term (Figure 4).
type Role uint8

// The roles of Figure 4 and thesis §9.6.
const (
	Follower Role = iota
	PreCandidate
	Candidate
	Leader
)

// Position identifies an entry by index and term, because an uncommitted index can be overwritten.
type Position struct {
	Index Index
	Term  Term
}

// bytes is the size of an entry as all limits count it: its data, and a fixed number for the rest.
func (e *Entry) bytes() int { return len(e.Data) + entryOverheadBytes }

const entryOverheadBytes = 32

func (e Entry) position() Position { return Position{e.Index, e.Term} }
