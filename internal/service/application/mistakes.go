package application

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// A snapshot lets the node drop its log, so a snapshot that lacks a part of the state loses that
// part for good. If a loop over Log.Committed seems to produce an incomplete snapshot, the snapshot
// fails. The node then keeps its earlier snapshots and its log, from which a corrected program gets
// the whole state.
//
// A snapshot without any bytes fails too, because a program that ignores its encoder's error writes
// just that. The exception is a state that is known to be empty: one to which no command has been
// applied since the start, or since it was restored from no bytes.

var (
	errSaveTakenForCommand = &statemachine.EncoderError{Cause: "the loop over Log.Committed took an " +
		"entry with Save for a command: it must write its state to Entry.Save and not call " +
		"Entry.Reply, or the program must call Log.UseFreeze before the loop begins"}
	errEmptySave = &statemachine.EncoderError{Cause: "the loop over Log.Committed wrote nothing to " +
		"Entry.Save: it must save at least one byte, even for an empty state, and pass an encoder's " +
		"error to Entry.Fail. If the loop expects Entry.Freeze, the program must call Log.UseFreeze"}
	errEmptyView = &statemachine.EncoderError{Cause: "the function of Entry.Freeze wrote nothing: " +
		"it must write at least one byte, even for an empty state, and return its encoder's error"}
	errLateWrite = errors.New("the program wrote a snapshot after the node had taken it as " +
		"complete: all writes must be done before the loop's body ends, or before the function of " +
		"Entry.Freeze returns")
)

// Mistake records the first misuse of the API, by a loop over Log.Committed, that makes all further
// snapshots of the loop untrustworthy. An example is a write to a snapshot that is already
// complete. Mistake is safe for concurrent use.
type Mistake struct{ cause atomic.Pointer[error] }

func (m *Mistake) record(cause error) { m.cause.CompareAndSwap(nil, &cause) }

// snapshotError returns the error of a snapshot after a mistake, and otherwise nil.
func (m *Mistake) snapshotError() error {
	if cause := m.cause.Load(); cause != nil {
		return &statemachine.EncoderError{Cause: (*cause).Error()}
	}
	return nil
}

// Warnings returns a warning that describes the mistake, or nil if there is none. It implements
// statemachine.Traits.Warnings.
func (m *Mistake) Warnings() []warning.Warning {
	cause := m.cause.Load()
	if cause == nil {
		return nil
	}
	return []warning.Warning{{Kind: warning.LoopMistake, Message: (*cause).Error() + ". This node " +
		"saves its state no more, and keeps its log. Fix the program, and restart it"}}
}

// lentWriter is the writer that a program gets for one snapshot.
type lentWriter struct {
	mu      sync.Mutex
	to      io.Writer // nil after revoke
	mistake *Mistake  // records a write after revoke; may be nil
	written int64
}

func (w *lentWriter) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.to == nil {
		if w.mistake != nil && len(b) > 0 {
			w.mistake.record(errLateWrite)
		}
		return 0, errLateWrite
	}
	n, err := w.to.Write(b)
	w.written += int64(n)
	return n, err
}

// revoke makes later writes fail. If mistake is not nil, such a write is also recorded in it. Only
// the first call has an effect. Afterwards the writer's fields no longer change.
func (w *lentWriter) revoke(mistake *Mistake) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.to != nil {
		w.to = nil
		w.mistake = mistake
	}
}

// snapshotLoop delivers one entry with Save or Freeze to the loop of a LogMachine, and records the
// loop's response.
type snapshotLoop struct {
	LogLoop
	hasReply bool
	err      error // has the text of the error that the loop passed to Entry.Fail; nil if none
}

func (l *snapshotLoop) Deliver(task LogTask) []byte {
	task.Fail = func(err error) { l.err = &statemachine.EncoderError{Cause: err.Error()} }
	reply := l.LogLoop.Deliver(task)
	l.hasReply = len(reply) > 0
	return reply
}

// judgeSave returns the error of the loop's response to an entry with Save, or nil. written is the
// number of bytes that the loop wrote, which may be 0 unless needsBytes is set.
func (l *snapshotLoop) judgeSave(written int64, needsBytes bool) error {
	switch {
	case l.err != nil:
		return l.err
	case written == 0 && l.hasReply:
		return errSaveTakenForCommand
	case written == 0 && needsBytes:
		return errEmptySave
	}
	return nil
}
