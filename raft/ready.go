package raft

// Ready is the work that the host must do now. It may do the parts in parallel, with one exception:
// a received snapshot is restored only after the Append that names it is durable, and later entries
// are applied only after that. The host must keep the order within each part, also from one Ready
// to the next.
type Ready struct {
	Append Append         // one atomic write, to be made durable; nothing to write if Seq is 0
	Send   []Message      // can be sent before Append is durable (thesis §10.2.1)
	Apply  []Entry        // committed, and durable on this node: apply them in order
	Reads  []ReadGrant    // serve once the machine has applied ReadGrant.Index
	Ship   []SnapshotSend // snapshot transfers to peers too far behind for AppendEntries (§7)
}

// Append is a write to the log. Appends come with consecutive Seq and must reach the disk in that
// order; a host may write several at once and acknowledge only the last.
type Append struct {
	Seq      uint64        // 1 for the first; 0 means there is nothing to write
	Hard     HardState     // term and vote, always current, in the same record
	Snapshot *SnapshotMeta // if not nil, delete the log, which now starts at this received snapshot
	KeepLog  bool          // always false in a Ready, so a host can ignore it: see duty 10
	Entries  []Entry       // truncate the log from Entries[0].Index on, then append these
	Commit   Index         // the current commitIndex, as a hint for a restart: DIFFERS(12)
	After    []Message     // to be sent once the Append is durable: votes, acknowledgements …
}

// ReadGrant answers Raft.Read(ID): the read is linearizable once Index is applied (thesis §6.4).
type ReadGrant struct {
	ID    uint64
	Index Index
}

// SnapshotSend asks the host to transfer a snapshot with an index of at least AtLeast to a peer,
// and to report the result with Raft.Shipped. The peer then gets an InstallSnapshot. The receiving
// host may also pass that message to its own Raft as soon as the snapshot is on its disk, with the
// sender as From and this Term.
type SnapshotSend struct {
	To      NodeID
	Term    Term
	AtLeast Index
}
