package diskstate

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// ErrAhead means that the application has applied commands that the node's log lacks.
var ErrAhead = errors.New("the program's database has commands that the log in the data " +
	"directory lacks: the directory is an older copy, or its disk has lost writes. The node has " +
	"stopped, and the database is unchanged. Put back the directory that belongs to this database. " +
	"If it is gone, keep the database, which may be the only copy of those commands, and follow " +
	"docs/guides/service-disk.md#a-database-that-is-ahead-of-the-log")

// ErrOtherHistory means that the history of the application's position does not lead to the node's
// data directory and log.
var ErrOtherHistory = errors.New("the program's database has another history than the data " +
	"directory")

// otherHistory adds a cause and advice to ErrOtherHistory.
func otherHistory(cause string) error {
	return fmt.Errorf("%w: %s. The node has stopped, and the database is unchanged. Keep both, "+
		"because each may have the only copy of some commands, and follow "+
		"docs/guides/service-disk.md#a-database-of-another-history", ErrOtherHistory, cause)
}

// errReached ends a dry run at a snapshot that includes the application's position.
var errReached = errors.New("the snapshot includes the position")

// CheckLog returns ErrAhead if the log ends before the application's position. It returns
// ErrOtherHistory if the log contradicts the position's history, or if that history names the data
// directory as an older one.
//
// The node calls CheckLog after Open, and before it restores a snapshot, votes or appends an entry.
// The function replay must apply the node's snapshot and all later entries to a new
// statemachine.State with the given machine. CheckLog returns replay's error, unless the replay has
// reached the position. The application's loop gets no entry.
//
// recovered is the ID of the cluster that the log was recovered from, or "". If the application's
// state belongs to that cluster and is ahead of the log, the state is kept and CheckLog returns
// nil, provided that the journal has the replies that the replay needs.
func (m *Machine) CheckLog(recovered string, replay func(statemachine.Machine) error) error {
	if m.isSuperseded && !m.hasJustJoined(replay) {
		return otherHistory("the directory is from before a restore, a recovery, a replacement or " +
			"a repair, and the database is from after it")
	}
	isInherited := recovered != "" && strings.HasPrefix(m.at.owner, recovered+"/")
	if !m.OwnsPosition() && !isInherited {
		return nil
	}
	dry := &dryRun{goal: m.at.op, history: m.at.history, replies: m.replayed}
	err := replay(dry)
	switch {
	case dry.op >= dry.goal && dry.contradictsHistory():
		return otherHistory("the database has applied other commands than the log has")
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

// hasJustJoined reports whether the data directory has joined a cluster, and has no command yet. It
// is then a replacement, even if its cluster has gone back to copies that precede the position.
func (m *Machine) hasJustJoined(replay func(statemachine.Machine) error) bool {
	dry := &dryRun{goal: 1}
	return m.ancestry.admitted > 0 && replay(dry) == nil && dry.op == 0
}

// dryRun is a machine that only finds the op of a log's last command, and the log's history up to a
// position. Counting the entries would not give that op, because a duplicate or a refused request
// gets no op.
type dryRun struct {
	// These embedded interfaces are nil. They only make dryRun implement the methods that it does not
	// define, which a dry run never calls.
	statemachine.Machine
	statemachine.External

	goal    uint64   // the op of the application's position
	history *history // the history of that position, or nil
	// replies holds the commands' original replies. The dry run needs them, because their sizes decide
	// when the deduplication table is full.
	replies records

	snapshotOp uint64
	results    uint64 // the snapshot's hash of all results, which statemachine.State checks
	op         uint64 // the op of the last command, or else of the snapshot

	baseOp      uint64 // the snapshot has no command after this op, which is at most snapshotOp
	goalResults uint64 // the hash of all results up to goal, if replies has them all
	hasLast     bool   // the log has the command history.last
}

// contradictsHistory reports whether a log that reaches the position has other commands before it
// than the application has applied.
func (d *dryRun) contradictsHistory() bool {
	switch {
	case d.history == nil, d.goal < d.baseOp: // there is nothing to compare
		return false
	case d.replies.cover(d.snapshotOp, d.goal):
		return d.goalResults != d.history.results
	}
	return d.history.last != commandID{} && !d.hasLast
}

func (d *dryRun) Traits() statemachine.Traits {
	hashing := statemachine.Hashing{Hash: func() uint64 { return d.results }, Compared: true}
	return statemachine.Traits{Hashing: hashing, Lists: true, External: d}
}

func (d *dryRun) RestoreAt(op uint64, from io.Reader, isReference bool) error {
	d.snapshotOp = op
	d.op = op
	d.baseOp = math.MaxUint64 // an unreadable snapshot contradicts nothing
	if err := binary.Read(from, binary.LittleEndian, &d.results); err != nil {
		return err
	}
	d.goalResults = d.results
	baseOp := op
	if isReference {
		var err error
		if _, baseOp, err = readReference(from); err != nil {
			return err
		}
	}
	d.baseOp = baseOp
	if op >= d.goal {
		return errReached
	}
	return nil
}

func (d *dryRun) Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome {
	d.op = ctx.Op
	if ctx.Op <= d.goal {
		d.goalResults = hashResult(d.goalResults, command, d.replies[ctx.Op].reply)
	}
	if d.history != nil && ctx.Index == d.history.last.index {
		d.hasLast = d.hasLast || identify(ctx, command) == d.history.last
	}
	return statemachine.Outcome{Reply: d.replies[ctx.Op].reply}
}

func (d *dryRun) Flush() {}
