package node

import (
	"io"

	"github.com/drystone-store/drystone/internal/core/host"
)

// A service's release may replay the log to a wrong state. The log is then the only record of the
// correct state, and a snapshot would delete it. So a machine with Traits.Verify gets no snapshot
// before it has replayed the log that it has started with, and none of a state that is wrong.

// awaitsVerdict reports whether the machine has yet to apply entries that were in the log at the
// start. Any of them may show that its state is wrong.
func (a *applier) awaitsVerdict(space host.DiskSpace) bool {
	if a.traits.Verify == nil {
		return false
	}
	status := &a.node.seen.Load().status
	end := min(a.loadedIndex, status.LastIndex) // a new leader may have truncated the log
	if space.Full() {
		end = min(end, status.Commit) // a commit may need the space that a snapshot frees
	}
	return a.State.Point().Index < uint64(end)
}

// verify returns an error if the machine's state is known to be wrong.
func (a *applier) verify() error {
	if a.traits.Verify == nil {
		return nil
	}
	return a.traits.Verify()
}

// skipSnapshot ends the snapshot that has just begun, and schedules another attempt.
func (a *applier) skipSnapshot(space host.DiskSpace) {
	a.retrySnapshot(0)
	a.snapshots.with(func(s *host.Snapshots) {
		s.End(a.node.now(), 0, true, space)
		a.node.backpressure.update(s)
	})
}

// wrongState stands in for a state that must not become a backup.
type wrongState struct{ cause error }

func (s wrongState) WriteTo(io.Writer) (int64, error) { return 0, s.cause }
