package loopcheck

import (
	"bufio"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/service/application"
)

// The Restore of OpenDiskLog is a stream, which fails if the node is closed or the snapshot is
// damaged. The Restore of OpenLog comes from memory, and cannot fail.

var errCutRestore = errors.New("CheckLoop lets this Restore fail halfway, on purpose")

// cutPosition is the Entry.Position of a Restore that fails. It need not be a valid position,
// because positions are opaque to the program.
const cutPosition = "the position of an incomplete Restore"

const (
	storyCutRestore = "got a Restore whose reader failed halfway, and was then restarted"

	warningKeptPosition = "the loop stored Entry.Position although the reader of Entry.Restore had " +
		"failed halfway, so its database has a position with only a part of the state. It probably " +
		"takes every error for the end, as `for scanner.Scan()` does. After any error but io.EOF, " +
		"store no position, and call Entry.Fail"
	causeCutRestore = "Restore probably changes the stored state while the old position is still " +
		"stored, or leaves data that a later Restore keeps. Replace both in one transaction, or " +
		"delete the position first."
	noteNoReturn = "the program did not return after the reader of Entry.Restore had failed, so " +
		"CheckLoop did not restart it. A deferred Close may wait for an open transaction"
)

// cutReader returns errCutRestore where its source returns io.EOF or another error.
type cutReader struct {
	from      io.Reader
	hasFailed atomic.Bool
}

func (r *cutReader) Read(b []byte) (int, error) {
	n, err := r.from.Read(b)
	if err == nil {
		return n, nil
	}
	r.hasFailed.Store(true)
	return n, errCutRestore
}

// checkCutRestore lets a Restore fail halfway on a replica that has a state, and restarts the
// replica. The replica must then have either its old state, or no stored position. A violation
// becomes a note, and does not fail the test. The program may react to the error in any way, even
// by exiting, so checkCutRestore must run in a process of its own: see isolation.go.
func (c *checker) checkCutRestore() {
	err := c.recordReference()
	if err == nil {
		err = c.saveAtCuts()
	}
	if err != nil {
		c.note(noteNotChecked + err.Error())
		return
	}
	c.notes = nil // the parent process has recorded these notes already
	state := c.snapshots[c.largestCut()].state()
	s := scenario{story: storyCutRestore, cause: causeCutRestore}
	r := newReplica(c, s)
	r.start()
	r.applyTo(len(c.log) / 2)
	if r.err != nil {
		c.note(noteNotChecked + r.err.Error())
		return
	}
	reader := &cutReader{from: strings.NewReader(state[:len(state)/2])}
	if !r.restoreAndStop(reader) {
		c.note(noteNoReturn)
		return
	}
	if !reader.hasFailed.Load() {
		return // the loop stopped reading before the point of failure
	}
	r.durable = 0 // the program may have deleted its position
	r.start()
	if isClosed(r.process.opened) && string(r.process.position) == cutPosition {
		c.warn(warningKeptPosition)
		return
	}
	r.applyTo(len(c.log))
	r.stop()
	if r.difference != nil {
		c.warn(c.reportAt(*r.difference, s).Error())
	} else if r.err != nil {
		c.warn(r.err.Error())
	}
}

// restoreAndStop delivers a Restore, and then ends the loop. It reports whether the program has
// returned or panicked in time. It bypasses the state machine, whose own defenses against an
// incomplete state would hide the program's mistake.
func (r *replica) restoreAndStop(state io.Reader) bool {
	p := r.process
	task := application.LogTask{
		Restore:  bufio.NewReader(state),
		Position: func([]byte) []byte { return []byte(cutPosition) },
	}
	go func() {
		defer p.log.Stop()
		_ = p.log.Loop.Run(func() { p.log.Loop.Deliver(task) }) // a correct loop fails here
	}()
	select {
	case <-p.exited:
		return true
	case <-time.After(stepTimeout):
		return false
	}
}
