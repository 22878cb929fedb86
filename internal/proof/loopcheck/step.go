package loopcheck

import (
	"errors"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// These timeouts are variables so that tests can change them.
var (
	// stepTimeout is how long a program may take to start, to handle an entry, or to return.
	stepTimeout = 10 * time.Second
	// viewTimeout is how long a step may block before the pending snapshots (views) are written. A
	// correct loop may have to wait for that, because a view may hold a lock, or keep bbolt from
	// growing its memory map.
	viewTimeout = 25 * time.Millisecond
	// exitTimeout is how long a program that has already failed may take to return.
	exitTimeout = time.Second
)

// step calls work, which waits for the program, and reports whether work has succeeded. If not,
// step fails the replica, and work may still be running. where names the step in error messages, as
// in "the program panics " + where.
func (r *replica) step(where string, work func() error) bool {
	if r.err != nil {
		return false
	}
	result := make(chan error, 1)
	go func() {
		defer func() {
			if value := recover(); value != nil {
				result <- statemachine.Recovered(value)
			}
		}()
		result <- work()
	}()
	stalled, timeout := time.After(viewTimeout), time.After(stepTimeout)
	for {
		select {
		case err := <-result:
			if err == nil {
				err = r.warning()
			}
			if err != nil {
				r.failStep(where, err)
			}
			return err == nil
		case <-r.process.exited:
			r.failStep(where, r.lastError(result))
			return false
		case <-stalled:
			for _, v := range r.views {
				go v.write() // writeViews gets the error
			}
		case <-timeout:
			r.failHung(where)
			return false
		}
	}
}

// warning returns the first warning that a node would give about the loop, or nil.
func (r *replica) warning() error {
	if text := r.process.logged.text.Load(); text != nil {
		return errors.New(*text)
	}
	if warnings := r.machine.Traits().Warnings; warnings != nil {
		if all := warnings(); len(all) > 0 {
			return errors.New(all[0].Message)
		}
	}
	return nil
}

// lastError returns the error of a step whose program has returned, or nil if there is none.
func (r *replica) lastError(result <-chan error) error {
	if r.process.panicked != "" {
		return nil
	}
	select {
	case err := <-result:
		return err
	case <-time.After(exitTimeout):
		return nil
	}
}

// failStep fails the replica with the program's panic if there is one, and otherwise with err. A
// nil error means that the program has returned for no known reason.
func (r *replica) failStep(where string, err error) {
	p := r.process
	p.log.Stop()
	select {
	case <-p.exited:
	case <-time.After(exitTimeout): // a deferred Close may wait for an open transaction
		r.fail("the program fails "+where, fmt.Errorf("%s. It is now at:%s", escape(err), p.stack()))
		return
	}
	switch {
	case p.panicked != "":
		r.fail("the program panics "+where, errors.New(p.panicked))
	case err == nil:
		r.fail("the program returns "+where, errors.New("the function that CheckLoop calls must get "+
			"its log from the Copy, and run the loop over Log.Committed to its end, without `go`"))
	default:
		r.fail("the program fails "+where, errors.New(escape(err)))
	}
}

func (r *replica) failHung(where string) {
	r.fail("the program hangs "+where,
		fmt.Errorf("after %v it is at:%s", stepTimeout, r.process.stack()))
}

// awaitExit waits until a program whose loop has ended returns.
func (r *replica) awaitExit() {
	timeout := stepTimeout
	if r.err != nil {
		timeout = min(timeout, exitTimeout)
	}
	select {
	case <-r.process.exited:
		if r.process.panicked != "" {
			r.fail("the program panics after its loop has ended", errors.New(r.process.panicked))
		}
	case <-time.After(timeout):
		r.failHung("after its loop has ended")
	}
}

// fail records the replica's first error.
func (r *replica) fail(what string, err error) {
	if r.err == nil {
		r.err = fmt.Errorf("%s: %w\n(in a copy that %s)", what, err, r.scenario.story)
	}
}

func escape(err error) string { return words.Escape(err.Error()) }
