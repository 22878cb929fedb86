package replica

import "github.com/drystone-store/drystone/internal/core/api"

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
	return r.space.cluster < api.SpaceLow && stamp-r.clock.stamp >= r.clockEntryInterval(stamp)
}

func (r *Replica) clockEntryInterval(stamp uint64) uint64 {
	interval := min(r.now-r.lead.since, r.due-min(r.due, stamp)) / 16
	return min(max(interval, minClockEntryMs), maxClockEntryMs)
}

// timeUntilDue returns a lower bound of the time until r.due or the next clock entry, in ms.
func (r *Replica) timeUntilDue() uint64 {
	stamp := r.clock.read(r.now)
	// The interval shrinks as r.due approaches, so take the one at its own end.
	interval := r.clockEntryInterval(r.clock.stamp + r.clockEntryInterval(stamp))
	return max(stamp, min(r.due, r.clock.stamp+interval)) - stamp
}
