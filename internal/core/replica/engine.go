package replica

import "github.com/drystone-store/drystone/raft"

// Engine is consensus as the replica needs it. All calls come from one goroutine, and none blocks.
type Engine interface {
	Tick()
	IdleTicks() int // see raft.Raft.IdleTicks; 0 is always correct
	Step(raft.Message)
	Propose(entry []byte) error // one entry; the replica batches requests into it
	Reconfigure(raft.Members) error
	Read(id uint64) error
	Transfer(raft.NodeID) error
	Unreachable(raft.NodeID) // the connection to it broke: a hint, never a fact
	DeferCommit(bool)        // send no message only for the commit index: a hint
	Persisted(seq uint64)
	Applied(raft.Index)
	Shipped(raft.NodeID, raft.SnapshotMeta, bool)
	Retain(after raft.Index, maxBytes int) // entries that Compact keeps for a follower
	Compact(raft.SnapshotMeta)
	Ready() (raft.Ready, bool)
	Status() raft.Status
}

// EngineKind names an engine, and starts it. A directory belongs to the kind that opened it first.
type EngineKind struct {
	Name string
	New  func(raft.Config, raft.Restored) Engine
}

// Native is package raft; the zero EngineKind stands for it.
var Native = EngineKind{
	Name: "native",
	New:  func(c raft.Config, d raft.Restored) Engine { return raft.New(c, d) },
}

// OrNative is the kind itself, or Native for the zero one.
func (k EngineKind) OrNative() EngineKind {
	if k.New == nil {
		return Native
	}
	return k
}
