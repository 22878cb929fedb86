package diskstate

import (
	"encoding/binary"
	"errors"
	"io"
	"strings"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// ErrAhead means that the application has applied commands that the node's log lacks.
var ErrAhead = errors.New("the program's database has commands that the log in the data " +
	"directory lacks: the directory is an older copy, or its disk has lost writes. The node has " +
	"stopped, and the database is unchanged. Put back the directory that belongs to this database. " +
	"If it is gone, keep the database, which may be the only copy of those commands, and follow " +
	"docs/guides/service-disk.md#a-database-that-is-ahead-of-the-log")

// errReached ends a dry run at a snapshot that includes the application's position.
var errReached = errors.New("the snapshot includes the position")

// CheckLog returns ErrAhead if the log ends before the application's position. The node calls it
// after Open, and before it restores a snapshot, votes or appends an entry. The function replay
// must apply the node's snapshot and all later entries to a new statemachine.State with the given
// machine. CheckLog returns replay's error, unless the replay has reached the position. The
// application's loop gets no entry.
//
// recovered is the ID of the cluster that the log was recovered from, or "". If the application's
// state belongs to that cluster and is ahead of the log, the state is kept and CheckLog returns
// nil, provided that the journal has the replies that the replay needs.
func (m *Machine) CheckLog(recovered string, replay func(statemachine.Machine) error) error {
	isInherited := recovered != "" && strings.HasPrefix(m.at.owner, recovered+"/")
	if !m.OwnsPosition() && !isInherited {
		return nil
	}
	dry := &dryRun{goal: m.at.op, replies: m.replayed}
	err := replay(dry)
	switch {
	case dry.op >= dry.goal:
		return nil
	case err != nil:
		return err
	case isInherited && m.replayed.cover(dry.snapshotOp, m.at.op):
		m.inherited = m.at.owner
		return nil
	}
	return ErrAhead
}

// dryRun is a machine that only finds the op of a log's last command. Counting the entries would
// not give that op, because a duplicate or a refused request gets no op.
type dryRun struct {
	// These embedded interfaces are nil. They only make dryRun implement the methods that it does not
	// define, which a dry run never calls.
	statemachine.Machine
	statemachine.External

	goal uint64 // the op of the application's position
	// replies holds the commands' original replies. The dry run needs them, because their sizes decide
	// when the deduplication table is full.
	replies records

	snapshotOp uint64
	results    uint64 // the snapshot's hash of all results, which statemachine.State checks
	op         uint64 // the op of the last command, or else of the snapshot
}

func (d *dryRun) Traits() statemachine.Traits {
	hashing := statemachine.Hashing{Hash: func() uint64 { return d.results }, Compared: true}
	return statemachine.Traits{Hashing: hashing, Lists: true, External: d}
}

func (d *dryRun) RestoreAt(op uint64, from io.Reader, _ bool) error {
	d.snapshotOp = op
	d.op = op
	if op >= d.goal {
		return errReached
	}
	return binary.Read(from, binary.LittleEndian, &d.results)
}

func (d *dryRun) Apply(ctx *statemachine.Context, _ []byte) statemachine.Outcome {
	d.op = ctx.Op
	return statemachine.Outcome{Reply: d.replies[ctx.Op].reply}
}

func (d *dryRun) Flush() {}
