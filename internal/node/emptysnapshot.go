package node

import (
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
)

// If a program's loop over Log.Committed writes nothing to Entry.Save, either its state is empty or
// the program has a bug. With a bug, the log is the only copy of the state, so the node warns, and
// postpones its snapshot. But a correct program must keep working, so the node saves the empty
// state before the growing log would make it refuse a write (host.Snapshots.MustCompact).

// savedNothing reports whether the program wrote no bytes when it last saved its state. It returns
// false for a machine that lacks statemachine.Traits.SavedNothing.
func (a *applier) savedNothing() bool {
	return a.traits.SavedNothing != nil && a.traits.SavedNothing()
}

// addEmptySnapshotWarning adds a warning to s if the program wrote no bytes to its last Entry.Save.
func (a *applier) addEmptySnapshotWarning(s *api.Status) {
	if a.savedNothing() {
		s.Warn(warning.EmptySnapshot, "the loop over Log.Committed wrote nothing to Entry.Save, "+
			"although it has applied commands. This node postpones its snapshot and keeps its log, until "+
			"memory or disk space is short. After that, and in a backup, the state counts as empty. Save "+
			"at least one byte, even for an empty state, and pass an encoder's error to Entry.Fail. A "+
			"loop that expects Entry.Freeze needs Log.UseFreeze")
	}
}

// postponeEmpty postpones the snapshot at index, for which the program has written no bytes. It
// returns false if the node must compact its log, and so must save the empty snapshot after all.
func (a *applier) postponeEmpty(index uint64, space host.DiskSpace) (isPostponed bool) {
	a.emptyIndex.Store(index)
	a.encoder.failure.Store(nil)
	a.snapshots.with(func(s *host.Snapshots) {
		isPostponed = !s.MustCompact(space)
		if isPostponed {
			a.postpone(s)
		}
	})
	return isPostponed
}

// postpone schedules another attempt at the snapshot after a backoff.
func (a *applier) postpone(s *host.Snapshots) {
	a.snapshotRetry.Reset(time.Duration(s.Postpone(a.node.now())+1) * time.Millisecond)
}

// canDropLog reports whether the node keeps the log after snapshotIndex only as a precaution,
// because the program wrote no bytes for a snapshot. The node compacts such a log when memory is
// short, so the log's size is not a reason to refuse writes.
func (a *applier) canDropLog(snapshotIndex uint64) bool {
	emptyIndex := a.emptyIndex.Load()
	return emptyIndex > 0 && emptyIndex >= snapshotIndex && !a.keepsLog()
}

// logEmpty logs that the state at index is saved as empty. use is "snapshot" or "backup".
func (a *applier) logEmpty(use string, index uint64) {
	a.node.config.Logger.Warn("the state counts as empty in this "+use+", because the loop over "+
		"Log.Committed wrote nothing to Entry.Save. Save at least one byte", "index", index)
}
