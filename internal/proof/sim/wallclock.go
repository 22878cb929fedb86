package sim

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// trueTime is the property that wrong wall clocks on a minority of the nodes do not move the log's
// wall clock. The model separately checks deliveries and expiry against the log's wall clock.
// Together, the two checks show that nothing is delivered or expires early.
const trueTime = "True Time"

const (
	epochMs     = 1_800_000_000_000 // the true time at which a run begins, in 2027
	hourMs      = 3_600_000
	wallSlackMs = 1100 // how far the log's wall clock may be from the true time
)

// errorRange is how far a wall clock has been behind and ahead of the true time, in ms.
type errorRange struct{ behind, ahead int64 }

// wallClock is a machine's wall clock, which runs at the true rate between its jumps.
type wallClock struct {
	errorMs int64
	worst   errorRange
}

// wallClocks holds the state of a run's wall-clock faults.
type wallClocks struct {
	faulty  *server    // the only machine whose clock jumps, unless plan.allWallClocks is set
	excused errorRange // the errors that a leader may rightly write into the log
	startMs int64      // ms from epochMs to the run's start, if it continues another run
}

func (w *world) trueMs() int64 { return epochMs + w.walls.startMs + w.now/ms }

// calendar returns the machine's wall-clock time, in ms since 1970.
func (h *server) calendar() uint64 { return uint64(h.world.trueMs() + h.wall.errorMs) }

// jumpWallClock sets a wall clock ahead, back, or to the true time. The first jump hits the leader,
// if there is one.
func (w *world) jumpWallClock(h *server) {
	if w.walls.faulty == nil && w.leader() != nil {
		h = w.leader()
	}
	if w.walls.faulty == nil || w.plan.allWallClocks {
		w.walls.faulty = h
	}
	c := &w.walls.faulty.wall
	c.errorMs = pick(&w.random, int64(-1), 0, 1) * pick(&w.random, int64(400), 5000, hourMs, 24*hourMs)
	c.worst = errorRange{max(c.worst.behind, -c.errorMs), max(c.worst.ahead, c.errorMs)}
	w.trace.line(w.walls.faulty, "the wall clock is off by %d ms", c.errorMs)
}

// wallSlack returns how far the log's wall clock may be off, in ms: wallSlackMs, plus the error
// that faulty monotonic clocks can have added to log time so far.
func (w *world) wallSlack() int64 {
	if w.plan.skew == [hostsMax]int64{} && w.reached[markClockRate] == 0 {
		return wallSlackMs + int64(w.reached[markClockJump])*jumpMax/ms
	}
	return wallSlackMs + (int64(w.reached[markClockJump])*jumpMax+w.now)/ms
}

// excuseWallClocks records the clock errors that a leader may write into the log. These are the
// errors that the clocks of a majority have had.
func (w *world) excuseWallClocks(m raft.Members) {
	quorum := func(holds func(errorRange) bool) bool {
		return m.Quorum(func(id raft.NodeID) bool {
			var worst errorRange // the worst errors of all machines that have had this ID
			for _, h := range w.hosts {
				if e := h.wall.worst; h.id == id {
					worst = errorRange{max(worst.behind, e.behind), max(worst.ahead, e.ahead)}
				}
			}
			return holds(worst)
		})
	}
	for _, h := range w.hosts {
		worst, excused := h.wall.worst, &w.walls.excused
		if quorum(func(e errorRange) bool { return e.ahead >= worst.ahead }) {
			excused.ahead = max(excused.ahead, worst.ahead)
		}
		if !quorum(func(e errorRange) bool { return e.behind < worst.behind }) {
			excused.behind = max(excused.behind, worst.behind)
		}
	}
}

// checkCorrection checks that a proposed entry does not set the wall clock back without reason.
func (w *world) checkCorrection(h *server, data []byte, m raft.Members) {
	entry, err := api.DecodeEntry(data)
	if err != nil || entry.Calendar == 0 {
		return
	}
	at := h.state.Point()
	w.excuseWallClocks(m)
	behind := w.trueMs() - int64(entry.Calendar+entry.Stamp)
	if entry.Calendar < at.Calendar && behind > w.walls.excused.behind+w.wallSlack() {
		h.fail(trueTime, "sets the log's wall clock back to %d ms before the true time", behind)
	}
}

// checkWallClock checks that the log's wall clock at the latest entry is not too far ahead of the
// true time.
func (t *truth) checkWallClock() {
	w := t.world
	ahead := int64(t.Calendar+t.LogTime) - w.trueMs()
	if ahead > w.walls.excused.ahead+w.wallSlack() {
		w.fail(trueTime, "entry %d delivers and expires by a wall clock that is %d ms ahead", t.Index,
			ahead)
	}
}
