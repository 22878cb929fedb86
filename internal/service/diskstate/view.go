package diskstate

import (
	"errors"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
)

var errAbandoned = errors.New("the snapshot is no longer needed")

// view is the application's state at one position. Its function is called exactly once, because it
// also releases the transaction that it reads from.
type view struct {
	write     func(io.Writer) error
	once      sync.Once
	abandoned atomic.Bool
}

// abandon makes the function's writes fail, and waits until it has returned.
func (v *view) abandon() {
	v.abandoned.Store(true)
	v.once.Do(func() { _ = v.write(&viewWriter{view: v}) }) // it reports the writer's error
}

type viewWriter struct {
	view    *view
	to      io.Writer
	written int64
	err     error // the first; the application may wrap or ignore it
}

func (w *viewWriter) Write(b []byte) (n int, err error) {
	if w.err == nil && w.view.abandoned.Load() {
		w.err = errAbandoned
	}
	if w.err == nil {
		n, w.err = w.to.Write(b)
		w.written += int64(n)
	}
	return n, w.err
}

// views are those whose function may not have returned yet.
type views struct {
	open   sync.Map // the keys are of type *view
	closed atomic.Bool
}

func (all *views) abandon() {
	for v := range all.open.Range {
		all.release(v.(*view))
	}
}

func (all *views) release(v *view) {
	v.abandon()
	all.open.Delete(v)
}

// snapshot is a whole state. It can be written once.
type snapshot struct {
	head  []byte
	view  *view
	views *views
}

func (all *views) newSnapshot(head []byte, write func(io.Writer) error) *snapshot {
	s := &snapshot{head, &view{write: write}, all}
	if all.open.Store(s.view, nil); all.closed.Load() {
		all.release(s.view)
	}
	// A backup may be dropped before it is written, for example if its client has left.
	runtime.AddCleanup(s, func(v *view) { go all.release(v) }, s.view)
	return s
}

func (s *snapshot) WriteTo(to io.Writer) (int64, error) {
	defer runtime.KeepAlive(s)
	defer s.views.release(s.view)
	w, err := &viewWriter{view: s.view, to: to}, errAbandoned
	s.view.once.Do(func() {
		_, _ = w.Write(s.head) // w keeps the error
		err = s.view.write(w)
	})
	if w.err != nil {
		err = w.err
	}
	return w.written, err
}
