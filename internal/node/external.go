package node

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/raft"
)

// asDamage returns a *disk.DamageError if err means that an external machine's files lack the state
// of the snapshot meta, so that the node is repaired. It returns other errors unchanged.
func (n *member) asDamage(err error, meta raft.SnapshotMeta) error {
	if !errors.Is(err, statemachine.ErrExternalState) {
		return err
	}
	cause := errors.Unwrap(err).Error()
	n.recordDatabase(storage.DatabaseFault{Kind: storage.DatabaseOutdated, Cause: cause})
	return &disk.DamageError{File: snapshot.FileName(meta), Detail: cause}
}

// mergeEntries combines the Apply lists of consecutive effects in queue, so that an external
// machine commits once for all their entries. The last effect of such a series gets the combined
// list. A query or a restore ends a series.
func mergeEntries(queue []host.Effects) {
	for i := 1; i < len(queue); i++ {
		if before, fx := &queue[i-1], &queue[i]; len(before.Queries) == 0 && fx.Restore == nil {
			before.Apply, fx.Apply = nil, append(before.Apply[:len(before.Apply):len(before.Apply)],
				fx.Apply...)
		}
	}
}

// withWholeState runs the function freeze in the applier. It returns the value that freeze passes
// to deliver, without waiting for freeze to return. If an external machine's database is ahead of
// the applied state, as it may be after a restart, withWholeState first waits for the applier to
// catch up.
func withWholeState[T any](ctx context.Context, m *member, freeze func(deliver func(T))) (
	frozen T, err error,
) {
	done := make(chan T, 1)
	var try func()
	try = func() {
		switch a := m.applier; {
		case ctx.Err() != nil:
		case a.traits.External != nil && a.traits.External.Ahead(a.State.Point().Op):
			time.AfterFunc(10*time.Millisecond, func() { a.call(try) })
		default:
			freeze(func(result T) { done <- result })
		}
	}
	m.applier.call(try)
	select {
	case frozen = <-done:
		return frozen, nil
	case <-ctx.Done():
		return frozen, ctx.Err()
	case <-m.ctx.Done():
		return frozen, errClosed
	}
}

// export writes the whole state of an external machine to a temporary file, to be sent to a peer.
func (s *shipper) export(ctx context.Context, to raft.NodeID) (*storage.Outgoing, error) {
	type frozen struct {
		meta    raft.SnapshotMeta
		content io.WriterTo
		err     error
	}
	n := s.node
	// Discard the frozen state when export returns, because it stays unwritten if ctx ends during the
	// freeze, or if the file cannot be created. Discarding a state that was written has no effect.
	returned := make(chan struct{})
	defer close(returned)
	f, err := withWholeState(ctx, n, func(deliver func(frozen)) {
		var f frozen
		f.meta, f.content, f.err = n.applier.Freeze()
		deliver(f)
		go func() {
			<-returned
			statemachine.Discard(f.content)
		}()
	})
	if err = errors.Join(err, f.err); err != nil {
		return nil, err
	}
	n.config.Logger.Info("writing the whole state for a peer", "peer", to,
		"index", f.meta.LastIncludedIndex)
	var progress host.Transfer
	n.applier.snapshots.with(func(h *host.Snapshots) { progress = h.BeginTransfer(n.now()) })
	shouldYield := func(written int64) (yield bool) {
		progress.Bytes = written
		n.applier.snapshots.with(func(h *host.Snapshots) { yield = h.ShouldThrottle(n.now(), progress) })
		return yield
	}
	content := watchedState{f.content, n.applier}
	return n.store.Export(to, f.meta,
		&pacedSnapshot{content: content, stop: ctx.Done(), shouldYield: shouldYield})
}
