package application

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"runtime/debug"
	"time"
	"unsafe"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/service/exact"
)

// A step (a command, a timer run or an upgrade) that panics may leave the state half changed.
// Copying the state before every step would be too slow, so the state machine keeps a checkpoint
// and the steps since then. To roll back, it restores the checkpoint and replays those steps. Steps
// are deterministic, so every node does the same.

// undoLog holds what is needed to roll back after a panic: a checkpoint of the state, and the steps
// that lead from the checkpoint to the current state.
type undoLog struct {
	header *snapshotHeader // Machine's own fields at the checkpoint; nil if there is none yet
	state  *exact.Frozen   // the state at the checkpoint; nil if the application has App.Freeze
	custom io.WriterTo     // the state at the checkpoint, if the application has App.Freeze

	steps []step
	bytes int // memory used by the steps slice and its commands

	// How long the last checkpoint took, and how long the steps since then took. These times only
	// decide when the next checkpoint is taken, and do not affect the state.
	checkpointTime, stepsTime time.Duration
}

// step is one atomic change of the state (a command, a timer run or an upgrade), with all that is
// needed to replay it.
type step struct {
	at      position
	kind    stepKind
	command []byte
}

// position is where in the log, and at what time, a command, timer run or upgrade ran. It holds the
// fields of statemachine.Context that are needed to replay it with the same result.
type position struct {
	index, op, logTime, now, version uint64
	members                          []uint64
}

func positionOf(ctx *statemachine.Context) position {
	return position{ctx.Index, ctx.Op, ctx.LogTime, ctx.Now, ctx.Version, ctx.Members}
}

// The state machine takes a new checkpoint when there have been at least minUndoSteps steps since
// the last one, and running them took checkpointFactor times as long as taking that checkpoint. It
// also takes one when the recorded steps use more than maxUndoBytes of memory.
const (
	minUndoSteps     = 256
	checkpointFactor = 20
	maxUndoBytes     = 64 << 20
	stepBytes        = int(unsafe.Sizeof(step{}))
)

// largeCopyTime is the threshold for a large checkpoint. A checkpoint that took at least this long
// is assumed to hold much memory of its own, so it is dropped before the next one is made.
const largeCopyTime = 10 * time.Millisecond

// tryStep runs one change of the state, such as a command or a timer run. If the change panics, or
// the log shows that it panicked on a majority of the nodes, the state stays unchanged and tryStep
// returns false.
func (m *Machine) tryStep(ctx *statemachine.Context, kind stepKind, command []byte) (
	reply []byte, ok bool,
) {
	if m.undo.header == nil {
		m.checkpoint()
	}
	id := stepID{ctx.Op, kind, m.Members.Version}
	start := time.Now()
	s := step{at: positionOf(ctx), kind: kind, command: bytes.Clone(command)}
	if m.mustSkip(id, ctx.ComparedMembers()) {
		m.skip(s.at, id)
		return nil, false
	}
	defer func() {
		if value := recover(); value != nil {
			m.app.OnPanic(value)
			m.logStepPanic(s, value)
			m.rollBack()
			m.skip(s.at, id)
			m.queueReport(id)
			reply, ok = nil, false
		}
	}()
	reply = m.runStep(ctx, kind, command)
	u := &m.undo
	u.steps = append(u.steps, s)
	u.bytes += stepBytes + len(command)
	u.stepsTime += time.Since(start)
	if u.bytes > maxUndoBytes ||
		!m.heapTight && len(u.steps) >= minUndoSteps && u.stepsTime > checkpointFactor*u.checkpointTime {
		m.checkpoint()
	}
	return reply, true
}

// checkpoint starts a new undo log with a copy of the current state.
func (m *Machine) checkpoint() {
	m.previousCheckpointTime = m.undo.checkpointTime
	if m.undo.checkpointTime >= largeCopyTime {
		m.undo = undoLog{}
		m.collectIfTight()
	}
	start := time.Now()
	header := &snapshotHeader{replicated: m.replicated, Due: m.due}
	m.undo = undoLog{header: snapshotHeaderType.Copy(header).(*snapshotHeader)}
	if m.app.Freeze != nil {
		m.undo.custom = m.freezeCustom()
	} else {
		m.undo.state = m.app.stateType.Freeze(m.state)
	}
	m.undo.checkpointTime = time.Since(start)
	if m.app.Freeze == nil &&
		(m.undo.checkpointTime > time.Millisecond/10 || m.instance.advice.Load() != "") {
		m.adviseOnSize()
	}
}

// DropCheckpoint must be called after the state may have changed outside a step, through State.
// The undo log lacks such a change, so the next snapshot would lack it too.
func (m *Machine) DropCheckpoint() { m.undo = undoLog{} }

// rollBack undoes the partial changes of a step that panicked. It restores the last checkpoint, and
// replays the steps that completed after it.
func (m *Machine) rollBack() {
	u := m.undo
	m.replicated, m.due = u.header.replicated, u.header.Due
	if u.state != nil {
		m.state = u.state.Thaw()
	} else {
		var saved bytes.Buffer
		_, err := u.custom.WriteTo(&saved)
		m.state = m.app.newState()
		if err = cmp.Or(err, m.app.Restore(m.state, &saved)); err != nil {
			panic(fmt.Errorf("cannot roll back the state of %s after a panic: %w", m.app.Name, err))
		}
	}
	for i := range u.steps {
		m.replay(&u.steps[i])
	}
	m.checkpoint()
}

func (m *Machine) replay(s *step) {
	m.runStep(&statemachine.Context{
		Index: s.at.index, Op: s.at.op, LogTime: s.at.logTime, Now: s.at.now, Members: s.at.members,
		Version: s.at.version,
	}, s.kind, s.command)
}

// tryRead calls read, and returns false if it panics. read runs a read operation or a ready
// function, which do not change the state, so there is nothing to roll back. encoded is the command
// or query; it is used only to name the operation when the panic is logged.
func (m *Machine) tryRead(encoded []byte, read func()) (ok bool) {
	defer func() {
		if value := recover(); value != nil {
			m.app.OnPanic(value)
			m.logPanic(m.app.describe(encoded)+" panicked while reading the state", value)
			ok = false
		}
	}()
	read()
	return true
}

func (m *Machine) logStepPanic(s step, value any) {
	subject := "the timer"
	switch s.kind {
	case stepCommand:
		subject = m.app.describe(s.command)
	case stepUpgrade:
		subject = "the upgrade"
	}
	m.logPanic(subject+" panicked; every node rolls back its changes", value,
		"index", s.at.index, "op", s.at.op)
}

// logPanic logs a recovered value with its stack trace. Call it from the deferred function, while
// the stack still has the frames that panicked.
func (m *Machine) logPanic(message string, value any, attrs ...any) {
	if m.log != nil {
		m.log.Error(message, append(attrs, "panic", fmt.Sprint(value), "stack", string(debug.Stack()))...)
	}
}
