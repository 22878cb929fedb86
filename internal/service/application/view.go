package application

import (
	"errors"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// releaseTimeout is how long a stopping node waits for a function that the program passed to
// Entry.Freeze to return.
const releaseTimeout = 10 * time.Second

var (
	errNoFreeze = errors.New("the loop over Log.Committed did not call Entry.Freeze before its " +
		"body ended")
	errExtraFreeze = errors.New("Entry.Freeze must be called once, before the loop's body ends")
	errEncoderExit = &statemachine.EncoderError{Cause: "the function of Entry.Freeze has exited its " +
		"goroutine"}
)

// view is the state of a Log's program, frozen at one position. "The view's function" is write,
// which the program passed to Entry.Freeze. It must be called exactly once, even if the snapshot is
// not needed, because it also releases the transaction that it reads from.
type view struct {
	write   func(io.Writer) error
	head    []byte
	mistake *Mistake
	relay   *relay
	started atomic.Bool

	needsBytes bool // the snapshot fails if write writes nothing
}

// start calls the view's function on a new goroutine. It returns false, and does nothing, if the
// function was started before.
func (v *view) start() bool {
	if v.started.Swap(true) {
		return false
	}
	go func() {
		defer v.relay.end(errEncoderExit)
		_, err := statemachine.Encode(v.relay, v.encode)
		v.relay.end(err)
	}()
	return true
}

func (v *view) encode(to io.Writer) error {
	_, _ = to.Write(v.head) // Encode reports a failed write, and v.write must run in any case
	lent := &lentWriter{to: to}
	defer lent.revoke(nil)
	if err := v.write(lent); err != nil {
		return err
	}
	lent.revoke(v.mistake)
	if lent.written == 0 && v.needsBytes {
		return errEmptyView
	}
	return nil
}

// abandon makes the writes of the view's function fail. If the function has not been started yet,
// abandon starts it, so that it releases its transaction.
func (v *view) abandon() {
	v.relay.fail(statemachine.ErrAbandoned)
	v.start()
}

// requestView delivers a task with Freeze, and returns the function that the loop has passed to
// Entry.Freeze, or nil. If the loop passes a second function, or passes one after its body has
// ended, that function is called with a failing writer, only so that it releases its view.
func requestView(loop LogLoop) func(io.Writer) error {
	var closed atomic.Bool
	first := make(chan func(io.Writer) error, 1)
	freeze := func(write func(io.Writer) error) {
		if closed.Swap(true) {
			go statemachine.Encode(failingWriter{errExtraFreeze}, write)
			return
		}
		first <- write
	}
	defer func() {
		if len(first) > 0 { // Deliver has panicked, because the loop has ended
			go statemachine.Encode(failingWriter{statemachine.ErrAbandoned}, <-first)
		}
	}()
	loop.Deliver(LogTask{Freeze: freeze})
	if closed.Swap(true) {
		return <-first
	}
	return nil
}

type failingWriter struct{ err error }

func (w failingWriter) Write([]byte) (int, error) { return 0, w.err }

// Views tracks the open views: the frozen states for which the program's write function may not
// have returned yet. It is safe for concurrent use.
type Views struct {
	open   sync.Map // the keys are of type *view
	closed atomic.Bool
}

// Freeze asks the loop for a view of its state, and returns a snapshot that writes head and then
// that state. The snapshot can be written once, and fails if a mistake of the loop has been
// recorded, or if needsBytes is set and the state has no bytes. Freeze must be called within
// LogLoop.Run.
func (all *Views) Freeze(loop LogLoop, head []byte, mistake *Mistake, needsBytes bool) io.WriterTo {
	return all.freeze(loop, head, mistake, needsBytes)
}

func (all *Views) freeze(
	loop LogLoop, head []byte, mistake *Mistake, needsBytes bool,
) *viewSnapshot {
	v := &view{
		write: requestView(loop), head: head, mistake: mistake, relay: newRelay(),
		needsBytes: needsBytes,
	}
	if v.write == nil {
		v.write = func(io.Writer) error { return errNoFreeze }
	}
	all.open.Store(v, nil)
	if all.closed.Load() {
		all.release(v)
	}
	s := &viewSnapshot{v, all}
	// If the snapshot is dropped without WriteTo or Discard, release its view when it is garbage
	// collected.
	runtime.AddCleanup(s, func(v *view) { go all.release(v) }, v)
	return s
}

// Abandon makes the writes of all open views fail, and waits until their functions have returned.
func (all *Views) Abandon() {
	for v := range all.open.Range { // abandon all first: one function may be waiting for another
		v.(*view).abandon()
	}
	for v := range all.open.Range {
		all.release(v.(*view))
	}
}

// Close abandons the open views, and all later ones. After releaseTimeout, neither Close nor a
// snapshot waits for an open view's function any more.
func (all *Views) Close() {
	all.closed.Store(true)
	defer time.AfterFunc(releaseTimeout, func() {
		for v := range all.open.Range {
			v.(*view).relay.end(statemachine.ErrAbandoned)
		}
	}).Stop()
	all.Abandon()
}

// release abandons a view, and waits until its function has returned.
func (all *Views) release(v *view) {
	v.abandon()
	v.relay.wait()
	all.open.Delete(v)
}

type viewSnapshot struct {
	view  *view
	views *Views
}

// Discard releases a snapshot that will not be written. It does not wait for the view's function.
func (s *viewSnapshot) Discard() { go s.views.release(s.view) }

func (s *viewSnapshot) WriteTo(to io.Writer) (int64, error) {
	defer runtime.KeepAlive(s)
	defer s.views.release(s.view)
	if err := s.view.mistake.snapshotError(); err != nil {
		return 0, err
	}
	if !s.view.start() {
		return 0, statemachine.ErrAbandoned
	}
	return s.view.relay.WriteTo(to)
}
