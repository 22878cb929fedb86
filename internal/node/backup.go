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
				// If Freeze fails, for example because ctx has just ended, no caller gets the state.
				if <-outcome != nil {
					full.Discard()
				}
			}()
		})
	})
	outcome <- err
	return full, err
}

// freeze freezes the applied state for a full backup. A program may take arbitrarily long for that,
// so freeze calls deliver beforehand, with a backup whose state is a placeholder (futureState).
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
	if err := a.verify(); err != nil {
		state.frozen <- wrongState{err}
		return
	}
	frozen := a.State.SnapshotOnce()
	if a.traits.Builtin {
		frozen = n.Spool(frozen)
	}
	state.frozen <- watchedState{frozen, a}
}

// minFreeForSpool is the disk space that the temporary file of Node.Spool leaves free, in addition
// to the space for two snapshots.
const minFreeForSpool = 512 << 20

// Spool wraps a state that the node has just frozen. If memory is short, the wrapper spills the
// state to a temporary file, so that a slow reader costs disk space instead of memory. The result
// can be written once; see backup.Spool.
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

// futureState is a placeholder for a state that the applier is about to freeze. Its WriteTo waits
// for the frozen state, and can be called once.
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

// Discard releases the state once it is frozen, without waiting. statemachine.Discard calls it.
func (s *futureState) Discard() { go func() { statemachine.Discard(s.take()) }() }

// take waits for the frozen state, and returns it. It returns nil if an earlier call has taken the
// state, or if the node stops first.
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

// startBackupQueue starts the queue of the node's continuous backup, if it has one, at the position
// of the snapshot and the log that the node has loaded.
func (n *member) startBackupQueue(cluster string, loaded raft.Restored) {
	base := loaded.Snapshot
	n.config.BackupQueue.Start(backup.Start{
		Cluster: cluster, Node: n.ID(), Members: base.Members.Voters,
		Applied: uint64(base.LastIncludedIndex), Committed: uint64(loaded.Commit),
		IsNew: base.LastIncludedIndex == 0 && len(loaded.Entries) == 0,
	})
}
