package storage

import (
	"cmp"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/raft"
)

// The functions in this file read a directory before its node has opened it. They change nothing,
// and skip whatever is unreadable: the node reports or repairs that when it opens the directory.

// PeekMembers returns the newest readable configuration in the log or in the header of a snapshot,
// or the zero value if there is none. It reads at most the segments since the newest snapshot.
func PeekMembers(dir disk.Dir) (newest raft.Members) {
	var at raft.Position
	snapshots, _ := snapshot.List(dir) // the newest first
	for _, info := range snapshots {
		if meta, content, err := snapshot.Open(dir, info); err == nil {
			content.Close()
			at = raft.Position{Index: info.Index, Term: info.Term}
			newest = meta.Members
			break
		}
	}
	e, _ := wal.LastConfig(dir, at.Index)
	if cmp.Or(cmp.Compare(e.Term, at.Term), cmp.Compare(e.Index, at.Index)) <= 0 {
		return newest
	}
	if m, err := raft.DecodeMembers(e.Data); err == nil {
		return m
	}
	return newest
}

// PeekLogOwner returns the ID of the node that has written the log, or 0. It reads the whole log,
// and is meant for a directory whose identity is damaged.
func PeekLogOwner(dir disk.Dir) uint64 {
	log, err := wal.Salvage(dir)
	if err != nil {
		return 0
	}
	return log.Node
}
