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
// If the loop writes no bytes to Entry.Save, that may be a mistake, or the state may be empty. The
// machine reports this case through statemachine.Traits.SavedNothing, and the node keeps its log
// for as long as it can.

var (
	errSaveTakenForCommand = &statemachine.EncoderError{Cause: "the loop over Log.Committed took an " +
		"entry with Save for a command: it must write its state to Entry.Save and not call " +
		"Entry.Reply, or the program must call Log.UseFreeze before the loop begins"}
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

// judgeSave checks the loop's response to an entry with Save. written is the number of bytes that
// the loop wrote. If the loop called Entry.Fail, or replied as if to a command and wrote nothing,
// failed is a snapshot whose WriteTo fails. Otherwise failed is nil, and isEmpty reports whether
// the loop wrote nothing.
func (l *snapshotLoop) judgeSave(written int64) (failed io.WriterTo, isEmpty bool) {
	switch {
	case l.err != nil:
		return failedView{l.err}, false
	case l.hasReply && written == 0:
		return failedView{errSaveTakenForCommand}, false
	}
	return nil, written == 0
}

// probe finds out why the loop has written nothing to Save: its state may be empty, or it may
// expect Entry.Freeze although the program has not called Log.UseFreeze. probe delivers an entry
// with both Save and Freeze. If the loop provides a state through Freeze, probe returns a snapshot
// that fails. Otherwise it returns the results of judgeSave.
func (m *LogMachine) probe(to io.Writer) (failed io.WriterTo, isEmpty bool) {
	loop, lent := &snapshotLoop{LogLoop: m.Loop}, &lentWriter{to: to}
	var write func(io.Writer) error
	m.Run(func() {
		write = requestView(loop, LogTask{Save: lent})
		lent.revoke(&m.mistake)
	})
	if write != nil {
		if written, err := statemachine.Encode(io.Discard, write); written > 0 || err != nil {
			return failedView{errSaveTakenForCommand}, false
		}
	}
	return loop.judgeSave(lent.written)
}
