package node

import (
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
)

// A loop that writes nothing to Entry.Save has an empty state, or has made a mistake. After a
// mistake the log is the only copy of the state, so the node warns, and postpones its snapshot. But
// a correct loop must keep working, so the node saves the empty state before the log would make it
// refuse a write (host.Snapshots.MustCompact).

// savedNothing is statemachine.Traits.SavedNothing, for any machine.
func (a *applier) savedNothing() bool {
	return a.traits.SavedNothing != nil && a.traits.SavedNothing()
}

// addEmptySnapshotWarning adds the warning about a Save without bytes, until a Save gets some.
func (a *applier) addEmptySnapshotWarning(s *api.Status) {
	if a.savedNothing() {
		s.Warn(warning.EmptySnapshot, "the loop over Log.Committed wrote nothing to Entry.Save, "+
			"although it has applied commands. This node postpones its snapshot and keeps its log, until "+
			"memory or disk space is short. After that, and in a backup, the state counts as empty. Save "+
			"at least one byte, even for an empty state, and pass an encoder's error to Entry.Fail. A "+
			"loop that expects Entry.Freeze needs Log.UseFreeze")
	}
}

// postponeEmpty decides about the snapshot at an index, which has begun and got no bytes. It
// returns false if the node must save it all the same.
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

// postpone has the program asked for its state again after a backoff.
func (a *applier) postpone(s *host.Snapshots) {
	a.snapshotRetry.Reset(time.Duration(s.Postpone(a.node.now())+1) * time.Millisecond)
}

// canDropLog reports whether the log after the snapshot at an index is kept only as a precaution.
// The node drops that log when memory is short, so it is no reason to refuse a write meanwhile.
func (a *applier) canDropLog(snapshotIndex uint64) bool {
	emptyIndex := a.emptyIndex.Load()
	return emptyIndex > 0 && emptyIndex >= snapshotIndex && !a.keepsLog()
}

// logEmpty logs that the state at an index counts as empty in a snapshot or a backup.
func (a *applier) logEmpty(use string, index uint64) {
	a.node.config.Logger.Warn("the state counts as empty in this "+use+", because the loop over "+
		"Log.Committed wrote nothing to Entry.Save. Save at least one byte", "index", index)
}
