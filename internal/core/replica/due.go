package replica

import (
	"cmp"

	"github.com/drystone-store/drystone/internal/core/api"
)

// isDue says whether a leader must append an entry unasked: something is due at a stamp, or would
// come late by a wrong clock. Its earlier entries may do. A full disk keeps its room for elections.
func (r *Replica) isDue(stamp uint64) bool {
	return r.due > 0 && r.applied >= uint64(r.lead.last) && r.space.cluster < api.SpaceNone &&
		(r.due <= stamp || r.lead.restamp || r.clockEntryDue(stamp) ||
			r.calendar.dated && r.correction(stamp, calendarMs) > 0)
}

// Bounds of the interval between clock entries, in ms.
const (
	minClockEntryMs = 500
	maxClockEntryMs = 10_000
)

// clockEntryDue reports whether to record the log time ahead of the next deadline, r.due. A restart
// of all nodes loses the time since the last entry, so without such entries a TTL would never end
// on a quiet node that restarts often. The interval is a sixteenth of this leadership's age or of
// the time left, whichever is less: a stable cluster with distant deadlines writes little.
func (r *Replica) clockEntryDue(stamp uint64) bool {
	interval := min(r.now-r.lead.since, r.due-min(r.due, stamp)) / 16
	return r.space.cluster < api.SpaceLow &&
		stamp-r.clock.stamp >= min(max(interval, minClockEntryMs), maxClockEntryMs)
}

// calendar is the time for people. The log has the date of its own time 0, and leaders correct it.
type calendar struct {
	start uint64 // of log time, as of the entry applied last, in ms since 1970; 0: not known
	zero  int64  // what this node's calendar showed at its monotonic 0
	known bool
	dated bool // things may be due by it: see statemachine.Traits.Dated
}

// calendarMs is by how much the log's calendar may be off: most entries need no correction.
const calendarMs = 1000

// SetCalendar says what this node's calendar shows now, in ms since 1970; 0: it has none.
func (r *Replica) SetCalendar(shown uint64) {
	r.calendar.zero, r.calendar.known = int64(shown)-int64(r.now), shown > 0
}

// correction is when log time began by this leader's calendar, at a stamp; 0: the log is at
// most lagMs behind, and at most calendarMs ahead.
func (r *Replica) correction(stamp uint64, lagMs int64) uint64 {
	c := &r.calendar
	start := max(1, c.zero+int64(r.now)-int64(stamp))
	off := start - int64(cmp.Or(r.lead.calendar, c.start))
	if !c.known || off <= lagMs && -off <= calendarMs {
		return 0
	}
	return uint64(start)
}
