package backup

import "time"

// TimeFormat is RFC 3339 with the precision of Entry.Time.
const TimeFormat = "2006-01-02T15:04:05.000000Z07:00"

// WallTime converts logTime to wall-clock time. calendar is the wall-clock time of log time 0. Both
// are in milliseconds. If the log has no wall clock yet, as before a cluster's first command,
// WallTime returns fallback.
func WallTime(calendar, logTime uint64, fallback time.Time) time.Time {
	if calendar == 0 {
		return fallback.UTC().Truncate(time.Millisecond)
	}
	return time.UnixMilli(int64(calendar + logTime)).UTC()
}

// entryClock gives consecutive entries distinct times. Log time has only milliseconds, so
// entryClock uses the microseconds to number the entries within one millisecond. An entry's time
// then identifies it as its index does.
type entryClock struct{ last time.Time }

// next returns the time to give the next entry. ms is the entry's time according to the log, in
// whole milliseconds.
func (c *entryClock) next(ms time.Time) time.Time {
	switch {
	case ms.IsZero() || !c.last.Truncate(time.Millisecond).Equal(ms):
		c.last = ms
	case c.last.Before(endOfMillisecond(ms)):
		c.last = c.last.Add(time.Microsecond)
	}
	return c.last
}

// endOfMillisecond returns the latest time that entryClock gives an entry of the millisecond ms.
func endOfMillisecond(ms time.Time) time.Time {
	return ms.Add(time.Millisecond - time.Microsecond)
}
