package node

import (
	"errors"
	"fmt"
	"io"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// checkRestored returns an error if the directory holds restored data with which this node could
// not form a cluster. It runs before the node writes to the directory, and before a peer can depend
// on the node.
func (n *Node) checkRestored() error {
	c := &n.config
	id, err := storage.LoadIdentity(n.dir)
	if err != nil || id.Origin.IsZero() || id.Unfinished != "" {
		return nil // storage.OpenIdentity reports a bad identity file later
	}
	if !id.Restored() && (id.Admitted > 0 || !storage.HasRestored(n.dir)) {
		return nil
	}
	if id.Restored() && c.NonVoter {
		return membership.ErrRestoredNonVoter
	}
	if id.Restored() && c.Joins() && c.Cluster[c.ID] == "" {
		return membership.ErrRestoredJoin
	}
	if name := storage.ReadService(n.dir); name != "" && c.Service != "" && name != c.Service {
		err = fmt.Errorf("it belongs to the service %q, but this program is %q", name, c.Service)
	} else if id.Restored() {
		_, err = storage.OpenRestored(n.dir)
	}
	if err != nil {
		return &storage.RestoredDataError{Origin: id.Origin, Cause: err}
	}
	return nil
}

// replayRestored applies the directory's restored data to state, if the log does not include that
// data yet. It returns the log's content after the replay.
func (n *member) replayRestored(
	id storage.Identity, log raft.Restored, state *statemachine.State,
	machine statemachine.External,
) (raft.Restored, error) {
	log, err := n.store.Replay(id, log, func(src storage.Source) (
		raft.SnapshotMeta, io.WriterTo, error,
	) {
		n.config.Logger.Info("replaying restored data", "origin", id.Origin.String())
		if err := n.checkRestoredLog(machine, src); err != nil {
			return raft.SnapshotMeta{}, nil, err
		}
		meta, frozen, err := host.Replay(id, n.untilClosed(src), state)
		if err == nil {
			err = n.checkReplayed(machine, state.Point().Op)
		}
		return meta, frozen, err
	})
	if failed := (*storage.RestoredDataError)(nil); errors.As(err, &failed) &&
		errors.Is(failed.Cause, errClosed) {
		err = errClosed
	}
	return log, err
}

// untilClosed returns a source that fails once the node is closed.
func (n *Node) untilClosed(src storage.Source) storage.Source {
	open, entries := src.Content, src.Entries
	if open != nil {
		src.Content = func() (io.ReadCloser, error) {
			r, err := open()
			return struct {
				io.Reader
				io.Closer
			}{content{r, n}, r}, err
		}
	}
	src.Entries = func(yield func(raft.Entry, error) bool) {
		for e, err := range entries {
			select {
			case <-n.closing:
				err = errClosed
			default:
			}
			if !yield(e, err) {
				return
			}
		}
	}
	return src
}

// recordService writes the service's name into the data directory, if the directory has no name or
// no data yet. It ignores the error of a full disk, because the name is needed only for a later
// restore.
func (n *Node) recordService(log raft.Restored) error {
	name, known := n.config.Service, storage.ReadService(n.dir)
	empty := log.Snapshot.LastIncludedIndex == 0 && len(log.Entries) == 0
	if name == "" || name == known || known != "" && !empty {
		return nil
	}
	if err := storage.SaveService(n.dir, name); err != nil && !disk.IsFull(disk.Full(err)) {
		return fmt.Errorf("record the name of the service: %w", err)
	}
	return nil
}
