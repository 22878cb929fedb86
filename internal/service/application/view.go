package application

import (
	"errors"
	"io"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

var errNoFreeze = errors.New("the loop over Log.Committed did not call Entry.Freeze")

// view is the state of a Log's program at one position, as passed to Entry.Freeze. Its function is
// called exactly once, because it also releases the transaction that it reads from.
type view struct {
	write     func(io.Writer) error
	once      sync.Once
	abandoned atomic.Bool
}

// writeTo calls the function, unless it was called before.
func (v *view) writeTo(to io.Writer, head []byte) (written int64, err error) {
	err = statemachine.ErrAbandoned
	v.once.Do(func() {
		written, err = statemachine.Encode(&viewWriter{view: v, to: to}, func(w io.Writer) error {
			_, _ = w.Write(head) // Encode returns the error, and the function must run in any case
			return v.write(w)
		})
	})
	return written, err
}

// abandon makes the function's writes fail, and waits until it has returned.
func (v *view) abandon() {
	v.abandoned.Store(true)
	_, _ = v.writeTo(io.Discard, nil)
}

type viewWriter struct {
	view *view
	to   io.Writer
}

func (w *viewWriter) Write(b []byte) (int, error) {
	if w.view.abandoned.Load() {
		return 0, statemachine.ErrAbandoned
	}
	return w.to.Write(b)
}

// Views holds the views whose function may not have returned yet. It is safe for concurrent use.
type Views struct {
	open   sync.Map // the keys are of type *view
	closed atomic.Bool
}

// Freeze asks the loop for a view of its state, and returns a snapshot that has head and then that
// state. The snapshot can be written once. Freeze must be called within LogLoop.Run.
func (all *Views) Freeze(loop LogLoop, head []byte) io.WriterTo {
	v := &view{write: func(io.Writer) error { return errNoFreeze }}
	loop.Deliver(LogTask{Freeze: func(write func(io.Writer) error) { v.write = write }})
	all.open.Store(v, nil)
	if all.closed.Load() {
		all.release(v)
	}
	s := &viewSnapshot{head, v, all}
	// A backup may be dropped before it is written, for example if its client has left.
	runtime.AddCleanup(s, func(v *view) { go all.release(v) }, v)
	return s
}

// Abandon makes the writes of all open views fail, and waits until their functions have returned.
func (all *Views) Abandon() {
	for v := range all.open.Range {
		all.release(v.(*view))
	}
}

// Close abandons the open views, and all later ones.
func (all *Views) Close() {
	all.closed.Store(true)
	all.Abandon()
}

func (all *Views) release(v *view) {
	v.abandon()
	all.open.Delete(v)
}

type viewSnapshot struct {
	head  []byte
	view  *view
	views *Views
}

func (s *viewSnapshot) WriteTo(to io.Writer) (int64, error) {
	defer runtime.KeepAlive(s)
	defer s.views.release(s.view)
	return s.view.writeTo(to, s.head)
}
