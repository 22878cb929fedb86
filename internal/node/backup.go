package node

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/raft"
)

// Freeze returns the state that this node has applied, to be written as a full backup. It delays
// the applier as long as the start of a snapshot does, and needs no disk space. It fails if the
// node has not loaded its data, if it stops, or if ctx ends first. The caller must write or
// discard the result.
func (n *Node) Freeze(ctx context.Context) (*backup.Full, error) {
	m := n.joined()
	if m == nil {
		return nil, errClosed
	}
	outcome := make(chan error, 1)
	full, err := withWholeState(ctx, m, func(deliver func(*backup.Full)) {
		m.applier.freeze(func(full *backup.Full) {
			deliver(full)
			go func() {
				if <-outcome != nil { // ctx has ended at the same moment
					full.Discard()
				}
			}()
		})
	})
	outcome <- err
	return full, err
}

// freeze delivers the backup before it freezes the state, which may take a program any time.
func (a *applier) freeze(deliver func(*backup.Full)) {
	n, at, now := a.node, a.State.Point(), time.Now()
	state := &futureState{frozen: make(chan io.WriterTo, 1), stopped: n.ctx.Done()}
	deliver(&backup.Full{
		Header: backup.Header{
			Origin: backup.Origin{Cluster: n.identity().Cluster, Node: n.ID()},
			Position: backup.Position{
				Index: at.Index, Term: at.Term, Time: backup.WallTime(at.Calendar, at.LogTime, now),
			},
			Created: now,
		},
		State:   state,
		Applied: func() uint64 { return n.point.Load().Point.Index },
	})
	frozen := a.State.SnapshotOnce()
	if a.savedNothing() {
		a.logEmpty("backup", at.Index)
	}
	if a.traits.Builtin {
		frozen = n.Spool(frozen)
	}
	state.frozen <- watchedState{frozen, a}
}

// minFreeForSpool is the disk space that a spool leaves free, besides that for two snapshots.
const minFreeForSpool = 512 << 20

// Spool wraps a state that the node has just frozen, so that a slow reader holds disk space in
// place of memory that is short. The result can be written once; see backup.Spool.
func (n *Node) Spool(frozen io.WriterTo) io.WriterTo {
	m := n.joined()
	if m == nil {
		return frozen
	}
	op := m.point.Load().Point.Op
	return &backup.Spool{State: frozen, Dir: n.config.Dir, ShouldSpill: func() bool {
		at, heap := m.applied()
		if !heap.Tight() || at.Point.Op == op {
			return false
		}
		free, err := m.store.Free()
		return err == nil && free > 2*int64(at.DataBytes)+minFreeForSpool
	}}
}

// futureState is a state that the applier is about to freeze. It can be written once.
type futureState struct {
	frozen  chan io.WriterTo
	stopped <-chan struct{}
	isTaken atomic.Bool
}

func (s *futureState) WriteTo(to io.Writer) (int64, error) {
	state := s.take()
	if state == nil {
		return 0, errClosed
	}
	return state.WriteTo(to)
}

// Discard serves statemachine.Discard.
func (s *futureState) Discard() { go func() { statemachine.Discard(s.take()) }() }

// take waits for the state. It returns nil if that is taken already, or if the node stops first.
func (s *futureState) take() io.WriterTo {
	if s.isTaken.Swap(true) {
		return nil
	}
	select {
	case state := <-s.frozen:
		return state
	case <-s.stopped:
	}
	if len(s.frozen) == 0 {
		return nil
	}
	return <-s.frozen
}

// startBackupQueue passes what the node has loaded to its continuous backup, if it has one.
func (n *member) startBackupQueue(cluster string, loaded raft.Restored) {
	base := loaded.Snapshot
	n.config.BackupQueue.Start(backup.Start{
		Cluster: cluster, Node: n.ID(), Members: base.Members.Voters,
		Applied: uint64(base.LastIncludedIndex), Committed: uint64(loaded.Commit),
		IsNew: base.LastIncludedIndex == 0 && len(loaded.Entries) == 0,
	})
}
