package statemachine

import (
	"errors"
	"io"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// External is implemented by a Machine that keeps its data durable in files of its own. The
// snapshots on its node's disk hold only a reference to that data. Machine.Snapshot still returns
// all of the data, for other nodes and backups.
type External interface {
	// Flush makes the commands so far durable, and visible to queries.
	Flush()
	// Reference returns the reference that a local snapshot holds in place of the data.
	Reference() io.WriterTo
	// RestoreAt takes the place of Restore. op is the snapshot's op. The error wraps ErrExternalState
	// if the files do not have the data that a reference refers to.
	RestoreAt(op uint64, r io.Reader, isReference bool) error
	// Ahead reports whether the data includes commands after an op, as it may after a restart.
	// Snapshot would then not show the state at that op.
	Ahead(op uint64) bool

	// Only the node calls the methods below. Package diskstate documents them.
	Open(dir disk.Dir, cluster, incarnation string) error
	CheckLog(recovered string, replay func(Machine) error) error
	OwnsPosition() bool
	Op() uint64
	WantsSnapshot() bool
	Saved(op uint64) error
	Release()
}

// ErrExternalState means that a snapshot is a reference to data that the machine's files lack.
var ErrExternalState = errors.New(
	"the program's own files lack the state that this snapshot refers to")

// ErrNotRestored means that a program was handed a snapshot in its loop over Log.Committed, but did
// not read it, so the program's state is incomplete.
var ErrNotRestored = errors.New("the loop over Log.Committed did not restore its state")

// referenceBit is set in a snapshot's version byte if the snapshot holds a reference in place of
// the machine's data.
const referenceBit = 0x80

// Flush makes the applied commands of an External machine durable. It must be called after entries
// were applied, before their results are used.
func (s *State) Flush() {
	if s.traits.External != nil {
		s.traits.External.Flush()
	}
}

// LocalSnapshot is like SnapshotOnce, for this node's own disk. For an External machine, the
// snapshot holds only a reference to the data.
func (s *State) LocalSnapshot() io.WriterTo {
	if s.traits.External == nil {
		return s.SnapshotOnce()
	}
	f := s.snapshotWith(s.traits.External.Reference())
	f.flags = referenceBit
	return f
}

// IsReference reports whether a snapshot has a reference in place of the machine's data.
func IsReference(snapshot io.Reader) bool {
	var head [len(snapshotMagic) + 1]byte
	_, err := io.ReadFull(snapshot, head[:])
	return err == nil && head[len(snapshotMagic)]&referenceBit != 0
}
