package drystone

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/service/application"
)

var errLoopEnded = errors.New("the loop over Log.Committed has ended, so this node can no longer " +
	"apply log entries")

var errSecondLoop = errors.New("the program has started a second loop over Log.Committed, and " +
	"each loop would get only a part of the commands; run exactly one")

// startPatience is how long a program may take to start its loop before the node warns.
const startPatience = 3 * time.Second

// loop connects the node to the user's loop over Log.Committed. It implements application.LogLoop.
//
// Handing each command to the loop's goroutine would wake two goroutines per command. So the node
// hands over a work item: a function that, for example, applies a whole log entry, and calls the
// loop's body for each of its commands.
type loop struct {
	work    chan func()
	result  chan error // the work item's error; buffered, as the node may have stopped waiting
	started atomic.Bool
	ended   chan struct{} // closed when the user's loop ends, or Close stops waiting for it
	end     func()        // closes ended, once

	cause atomic.Pointer[error] // the error of the work item that ended the loop, or nil

	failure atomic.Pointer[error] // the error that was passed to stop, or nil
	failing chan struct{}         // closed when failure is set
	saving  savingBody

	log       *slog.Logger
	worksDone atomic.Uint32 // counts the finished work items; see checkReply
	lateReply sync.Once     // logs a reply that comes after the loop's body has ended
	idleReply sync.Once     // logs a reply to Flush

	// Used only on the loop's goroutine.
	body    func(*Entry) bool
	current *Entry  // the entry that the body is handling; nil between entries
	failed  error   // the error that was passed to Fail, or nil
	reply   []byte  // the reply to the current or last entry; its memory is reused for the next
	entries []Entry // allocated in advance; none is reused, so the user may keep an entry
}

// entriesPerAllocation is how many Entry values Deliver allocates at a time, in less than 1 KiB. It
// is small, because an Entry that the user keeps also keeps the rest of its allocation in memory.
const entriesPerAllocation = 8

// maxIdleReplyBytes is the largest reply buffer that the loop keeps between two work items.
const maxIdleReplyBytes = 1 << 20

func newLoop() *loop {
	l := &loop{work: make(chan func()), result: make(chan error, 1), ended: make(chan struct{})}
	l.failing = make(chan struct{})
	l.log = slog.New(slog.DiscardHandler)
	l.end = sync.OnceFunc(func() { close(l.ended) })
	return l
}

// Run calls work on the loop's goroutine, and waits for it.
func (l *loop) Run(work func()) error {
	select {
	case l.work <- work:
	case <-l.ended:
		return l.endError()
	}
	select {
	case err := <-l.result:
		return err
	case <-l.ended:
		return l.endError()
	}
}

// endError returns the reason why the loop has ended.
func (l *loop) endError() error {
	if cause := l.cause.Load(); cause != nil {
		return *cause
	}
	return cmp.Or(l.opaqueFailure(), errLoopEnded)
}

// stop ends the loop with an error, once its body has returned. It does nothing if the loop has
// ended already. It is safe for concurrent use.
func (l *loop) stop(failure error) {
	select {
	case <-l.ended:
		return
	default:
	}
	if l.failure.CompareAndSwap(nil, &failure) {
		close(l.failing)
	}
}

// opaqueFailure returns a new error with the text of the error that was passed to stop, or nil. It
// does not wrap that error, which may concern the program's own files, and must not be mistaken for
// a failure of the node's disk.
func (l *loop) opaqueFailure() error {
	if failure := l.failure.Load(); failure != nil {
		return errors.New((*failure).Error())
	}
	return nil
}

// checkReply reports whether a reply to an entry is in time. It logs each kind of mistake once.
//
// A late reply may come from any goroutine, and reading l.current would then be a data race. So the
// atomic count of finished work items is compared first. Making l.current atomic instead would cost
// two locked instructions for each command.
func (l *loop) checkReply(e *Entry) bool {
	if e.work != l.worksDone.Load() || e != l.current {
		l.lateReply.Do(func() {
			l.log.Warn("the program called Entry.Reply after the loop's body had ended, or on a copy of " +
				"the entry, so the caller got an empty result")
		})
		return false
	}
	if e.Flush {
		l.idleReply.Do(func() {
			l.log.Warn("the loop over Log.Committed replied to an entry with Flush; make sure that it " +
				"does not apply such an entry as a command")
		})
	}
	return true
}

// Deliver runs the loop's body for a task. If the loop ends, it panics to abandon the work.
func (l *loop) Deliver(task application.LogTask) (reply []byte) {
	if len(l.entries) == 0 {
		l.entries = make([]Entry, entriesPerAllocation)
	}
	e := &l.entries[0]
	l.entries = l.entries[1:]
	e.Index = task.Index
	e.Command = task.Command
	e.Restore = task.Restore
	e.Save = task.Save
	e.Flush = task.Flush
	e.Freeze = task.Freeze
	e.position = task.Position
	e.loop = l
	e.work = l.worksDone.Load()
	l.current = e
	l.reply = l.reply[:0]
	if task.Fail != nil {
		l.saving.begin(e)
	}
	more := l.body(e)
	l.current = nil
	e.position = nil
	if task.Fail != nil {
		l.endSaving(task, more)
	}
	if l.failed != nil {
		panic(l.failed)
	}
	if l.failure.Load() != nil {
		panic(l.opaqueFailure())
	}
	select {
	case <-l.ended:
	default:
		if more {
			return l.reply
		}
	}
	panic(errLoopEnded)
}

// endSaving handles the error, if any, that the loop's body has passed to Entry.Fail while it
// handled a request for a snapshot. If the program continues its loop (more is true), the error
// goes to task.Fail, and only the snapshot fails. If the program has left its loop, the node stops
// with that error.
func (l *loop) endSaving(task application.LogTask, more bool) {
	switch err := l.saving.end(); {
	case err != nil && more:
		task.Fail(err)
	case err != nil:
		l.stop(err)
	}
}

// savingBody tracks the run of the loop's body for an entry with Save or Freeze, during which
// Entry.Fail fails only the snapshot, and does not stop the node. It is safe for concurrent use.
type savingBody struct {
	mu      sync.Mutex
	running bool
	// work is the Entry.work of the entry, which numbers its work item. That identifies the entry,
	// because a work item has at most one entry with Save or Freeze.
	work uint32
	err  error
}

func (s *savingBody) begin(e *Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = true
	s.work = e.work
	s.err = nil
}

// fail records err and returns true if the loop's body is handling e, and e has Save or Freeze.
// Only the first error is kept.
func (s *savingBody) fail(e *Entry, err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.running || e.work != s.work || e.Save == nil && e.Freeze == nil {
		return false
	}
	s.err = cmp.Or(s.err, err)
	return true
}

// end returns the error that fail has recorded, or nil.
func (s *savingBody) end() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = false
	return s.err
}

// Fail makes the current Deliver panic with an error, once the body has returned.
func (l *loop) Fail(err error) { l.failed = err }

// serve does the node's work on the calling goroutine, until the body or the node stops.
func (l *loop) serve(body func(*Entry) bool, stopped <-chan struct{}) {
	if l.started.Swap(true) {
		l.stop(errSecondLoop)
		return
	}
	defer l.end()
	for {
		select {
		case work := <-l.work:
			l.body = body
			err := l.do(work)
			l.worksDone.Add(1)
			if cap(l.reply) > maxIdleReplyBytes {
				l.reply = nil
			}
			if err != nil {
				l.cause.Store(&err)
			}
			if l.result <- err; err != nil {
				return
			}
		case <-l.failing:
			return
		case <-stopped:
			return
		}
	}
}

// do calls work, and returns its panic as an error. It does not recover a panic of the loop's body,
// so that panic reaches the user's code.
func (l *loop) do(work func()) (err error) {
	defer func() {
		if l.current != nil {
			return
		}
		if p := recover(); p != nil {
			err = statemachine.Recovered(p)
		}
	}()
	work()
	return nil
}

// supervise waits for the user's loop to end, and then returns an error, which stops the node. If
// the node is closed first, supervise makes sure that a loop which hangs or never started cannot
// block the shutdown.
func (l *loop) supervise(ctx context.Context) error {
	defer time.AfterFunc(startPatience, func() {
		if !l.started.Load() {
			l.log.Warn("the program has not started its loop over Log.Committed, so this node applies " +
				"nothing, and its calls time out")
		}
	}).Stop()
	select {
	case <-l.ended:
		return l.endError()
	case <-ctx.Done():
	}
	if !l.started.Load() {
		l.end()
	}
	time.AfterFunc(closeTimeout, l.end)
	return nil
}
