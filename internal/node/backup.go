package node

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/backup"
	"github.com/drystone-store/drystone/raft"
)

// Freeze returns the state that this node has applied, to be written as a full backup. It delays
// the applier as long as the start of a snapshot does, and needs no disk space. It fails if the
// node has not loaded its data, if it stops, or if ctx ends first.
func (n *Node) Freeze(ctx context.Context) (*backup.Full, error) {
	m := n.joined()
	if m == nil {
		return nil, errClosed
	}
	return withWholeState(ctx, m, m.applier.freeze)
}

func (a *applier) freeze() *backup.Full {
	n, at, now := a.node, a.State.Point(), time.Now()
	return &backup.Full{
		Header: backup.Header{
			Origin: backup.Origin{Cluster: n.identity().Cluster, Node: n.config.ID},
			Position: backup.Position{
				Index: at.Index, Term: at.Term, Time: backup.WallTime(at.Calendar, at.LogTime, now),
			},
			Created: now,
		},
		State:   a.State.Snapshot(),
		Applied: func() uint64 { return n.point.Load().Point.Index },
	}
}

// startBackupQueue passes what the node has loaded to its continuous backup, if it has one.
func (n *member) startBackupQueue(cluster string, loaded raft.Restored) {
	base := loaded.Snapshot
	n.config.BackupQueue.Start(backup.Start{
		Cluster: cluster, Node: n.config.ID, Members: base.Members.Voters,
		Applied: uint64(base.LastIncludedIndex), Committed: uint64(loaded.Commit),
		IsNew: base.LastIncludedIndex == 0 && len(loaded.Entries) == 0,
	})
}
