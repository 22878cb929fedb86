package keyspace

import (
	"encoding/binary"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// The deadline of an object is either a log time, or a wall-clock deadline: wallBase plus a Unix
// time in ms. Code that only copies a deadline need not tell the two apart. Code that compares or
// reports one must first convert it with LogTimeOf.
//
// wallBase is above any log time plus LongestTTL. All deadlines are below deadlineLimit, because a
// stack's snapshot shifts its deadline left by one bit.
const (
	wallBase      = 3 << 61
	deadlineLimit = 1 << 63
)

// WallDeadline converts a deadline in log time to a wall-clock deadline. It returns the log time
// itself under older rules, if the log has no wall clock, or if it is millions of years away.
func (e *Editor) WallDeadline(logTime uint64) uint64 {
	unixMs := e.calendar + logTime
	if !e.Rules.WallClockTTLs || e.calendar == 0 || unixMs >= deadlineLimit-wallBase {
		return logTime
	}
	return wallBase + unixMs
}

// DeadlineAfter returns the deadline for a TTL of ms. That is a wall-clock deadline, unless the
// wall clock may lag: its correction would then end the TTL early, as log time never does.
func (e *Editor) DeadlineAfter(ctx *statemachine.Context, ms uint64) uint64 {
	if ctx.ClockMayLag {
		return ctx.LogTime + ms
	}
	return e.WallDeadline(ctx.LogTime + ms)
}

// LogTimeOf returns the log time at which a deadline passes, or 0 if the deadline is 0. After a
// long outage, a wall-clock deadline may lie before the start of log time. The result is then 1.
func (d *Databases) LogTimeOf(deadline uint64) uint64 {
	if deadline < wallBase {
		return deadline
	}
	return max(1, excess(deadline-wallBase, d.calendar))
}

// FollowWallClock updates the offset by which wall-clock deadlines convert to log time. Call it
// before each command, outside any checkpoint, and never for a query.
//
// If the wall clock has gone back, the old offset stays until the objects that have expired by it
// are removed. They would otherwise become valid again.
func (d *Databases) FollowWallClock(ctx *statemachine.Context) {
	calendar := excess(ctx.Now, ctx.LogTime)
	if calendar < d.calendar {
		first := d.firstWallDeadline()
		if first > 0 && d.LogTimeOf(first) <= ctx.LogTime {
			return
		}
	}
	d.calendar = calendar
}

// firstWallDeadline returns the earliest wall-clock deadline of all databases, or 0.
func (d *Databases) firstWallDeadline() (first uint64) {
	for n := range d.active.each {
		first = earlier(first, firstDeadline(&d.byNumber[n].wallDue))
	}
	return first
}

// usedCalendar returns d.calendar if an object has a wall-clock deadline, and otherwise 0. The
// offset is replicated state only while such an object exists.
func (d *Databases) usedCalendar() uint64 {
	for n := range d.active.each {
		if d.byNumber[n].wallDue.Len() > 0 {
			return d.calendar
		}
	}
	return 0
}

// firstDeadline returns the earliest deadline in Keyspace.due or Keyspace.wallDue, or 0.
func firstDeadline(due *undoRows) uint64 {
	if due.Len() == 0 {
		return 0
	}
	return binary.BigEndian.Uint64(due.First())
}
