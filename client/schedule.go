package client

import (
	"fmt"
	"slices"
	"time"
)

// Schedule gives the times of a periodic job. The schedules of github.com/robfig/cron can be used,
// except for @every: use Every instead. A cron line is in UTC unless it begins with CRON_TZ=, and
// may then skip or repeat a run when the clocks change. Daily and Weekly do neither.
type Schedule interface {
	// Next returns the first time that is later than after, or the zero time if there is none. The
	// times must be the same on every host, whenever it asks. Repeat passes after in UTC, and may
	// call Next from several goroutines.
	Next(after time.Time) time.Time
}

// Every returns a schedule with the period d, which must be at least a second; otherwise Repeat
// returns an error. It counts from the zero time, so all hosts agree: Every(time.Hour) is each full
// hour in UTC, and a week begins on Monday.
func Every(d time.Duration) Schedule {
	if d < time.Second {
		return invalidSchedule(fmt.Sprintf("The period of Every is %v; it must be at least 1s.", d))
	}
	return interval(d)
}

type interval time.Duration

func (i interval) Next(after time.Time) time.Time {
	return after.Truncate(time.Duration(i)).Add(time.Duration(i))
}

// Daily returns a schedule with exactly one time on each day of a zone. If a clock change repeats
// that time, the first occurrence counts. If a clock change skips it, the time moves forward with
// the clocks, as from 2:30 to 3:30, or backwards if it would otherwise fall on the next day.
//
// hour must be 0 to 23, minute 0 to 59, and zone not nil; otherwise Repeat returns an error. Avoid
// time.Local, which may differ between hosts.
func Daily(hour, minute int, zone *time.Location) Schedule {
	return daily{hour: hour, minute: minute, zone: zone}.checked("Daily")
}

// Weekly is like Daily, but only on the given weekdays of the zone. It needs at least one day;
// otherwise Repeat returns an error.
func Weekly(hour, minute int, zone *time.Location, days ...time.Weekday) Schedule {
	if len(days) == 0 || slices.Min(days) < time.Sunday || slices.Max(days) > time.Saturday {
		return invalidSchedule("Weekly needs at least one day, and each from time.Sunday to " +
			"time.Saturday.")
	}
	d := daily{hour: hour, minute: minute, zone: zone}
	for day := range d.skips {
		d.skips[day] = !slices.Contains(days, time.Weekday(day))
	}
	return d.checked("Weekly")
}

type daily struct {
	hour, minute int
	zone         *time.Location
	skips        [7]bool // by time.Weekday
}

// checked returns d, or an invalidSchedule that names the function whose arguments are invalid.
func (d daily) checked(function string) Schedule {
	switch {
	case d.hour < 0 || d.hour > 23 || d.minute < 0 || d.minute > 59:
		return invalidSchedule(fmt.Sprintf("The time of %s is %d:%02d; it must be 0:00 to 23:59.",
			function, d.hour, d.minute))
	case d.zone == nil:
		return invalidSchedule(fmt.Sprintf("The zone of %s is nil; pass time.UTC, or use "+
			"time.LoadLocation.", function))
	}
	return d
}

func (d daily) Next(after time.Time) time.Time {
	year, month, day := after.In(d.zone).Date()
	for ; ; day++ {
		reading := time.Date(year, month, day, d.hour, d.minute, 0, 0, time.UTC)
		if at := d.resolve(reading); at.After(after) && !d.skips[reading.Weekday()] {
			return at.In(d.zone)
		}
	}
}

// resolve returns the instant at which the zone's clocks show reading, a local date and time that
// is stored as if it were UTC. It does not use time.Date, whose result at a clock change is
// unspecified, and may be on another day.
func (d daily) resolve(reading time.Time) time.Time {
	byOldOffset := reading.Add(-d.offset(reading.AddDate(0, 0, -1)))
	byNewOffset := reading.Add(-d.offset(reading.AddDate(0, 0, 1)))
	for _, at := range []time.Time{byOldOffset, byNewOffset} {
		if at.Add(d.offset(at)).Equal(reading) {
			return at
		}
	}
	if byOldOffset.In(d.zone).Day() == reading.Day() {
		return byOldOffset
	}
	return byNewOffset
}

func (d daily) offset(t time.Time) time.Duration {
	_, seconds := t.In(d.zone).Zone()
	return time.Duration(seconds) * time.Second
}

// invalidSchedule holds the reason why the arguments of a schedule are invalid. Its Next does not
// advance, so Repeat rejects it even if another schedule wraps it.
type invalidSchedule string

func (invalidSchedule) Next(after time.Time) time.Time { return after }

// nextTime returns the next time of a schedule in UTC, or an error if hosts would not agree on it.
func nextTime(s Schedule, after time.Time) (time.Time, error) {
	if reason, isInvalid := s.(invalidSchedule); isInvalid {
		return time.Time{}, invalidOptions(string(reason))
	}
	after = after.UTC()
	next := s.Next(after).UTC()
	switch {
	case next.IsZero():
	case !next.After(after):
		return time.Time{}, invalidOptions(fmt.Sprintf("The schedule does not advance: its next time "+
			"after %v is %v.", after, next))
	case !isFixed(s, next) && !isFixed(s, s.Next(next).UTC()):
		// Reject the schedule only if two consecutive times are not fixed. A single time of a valid cron
		// schedule can fail isFixed when the clocks change.
		return time.Time{}, invalidOptions("The schedule depends on when it is asked, as cron's " +
			"@every does, so each host would enqueue its own runs. Use client.Every.")
	}
	return next, nil
}

// isFixed reports whether the time t of a schedule is independent of when the schedule is asked. It
// checks that s.Next also returns t for the instant just before t.
func isFixed(s Schedule, t time.Time) bool { return s.Next(t.Add(-time.Nanosecond)).Equal(t) }
