package drystonetest

import (
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/service/application"
)

// theTimer is what the timer is called that runs because something is due.
const theTimer = "the timer"

// expired returns a copy of the state on which the timer has run once more, so many ms from now;
// nil: it has panicked.
func (h *run) expired(afterMs uint64) *application.Machine {
	again, at := h.restored(h.saved()()), h.at
	at.LogTime, at.Now = at.LogTime+afterMs, at.Now+afterMs
	if _, panicked := h.guarded(again, func(c *application.Machine) []byte {
		c.Expire(&at)
		return nil
	}); panicked != "" {
		return nil
	}
	return again
}

// leaves says whether the timer has left something undone that is due just now, and has said 0 of
// the time until then. A timer that changes the state whenever it runs is not suspected.
func (h *run) leaves() string {
	if h.told != nil || h.now.Due() > 0 {
		return ""
	}
	now, next, later := h.expired(0), h.expired(1), h.expired(2)
	if now == nil || next == nil || later == nil {
		return ""
	}
	field, does := now.Differ(next)
	if _, always := next.Differ(later); !does || always {
		return ""
	}
	return fmt.Sprintf("the timer function returns 0 (no pending deadline), but changes the field "+
		"%s when it runs again 1 ms later. It must treat a deadline that equals Context.LogTime as due.",
		field)
}

// forgets says whether the timer, asked again at once, names an earlier time. An idle cluster would
// sleep through that.
func (h *run) forgets() string {
	due, at := h.now.Due(), h.at
	if h.told != nil || h.app.Timer == nil || due > 0 && due <= at.LogTime {
		return ""
	}
	again := h.expired(0)
	if again == nil {
		return ""
	}
	next := again.Due()
	if next == 0 || due > 0 && next >= due {
		return ""
	}
	for range tries {
		at.Op += again.Expire(&at).ExtraOps
		if due > 0 && again.Due() != next {
			return "" // it draws its times, from Context.Rand
		}
	}
	first := "0"
	if due > 0 {
		first = inWords(due - at.LogTime)
	}
	return fmt.Sprintf("the timer returns %s as the time until its next deadline, but returns %s "+
		"when it runs again immediately. Its result must include the deadlines that it has just set. "+
		"Note that a loop over a Map does not see keys that were added during the loop", first,
		inWords(next-at.LogTime))
}

// inWords writes milliseconds of log time as people do: 1.5s.
func inWords(ms uint64) string { return (time.Duration(ms) * time.Millisecond).String() }

// fallDueTogether ends a history with calls at one moment, and then runs the timer late, as after
// a long election. A timer that follows the order of a Go map differs only if several things are
// due at once. Go often repeats the order of a small map, so each run is repeated.
func (h *run) fallDueTogether() {
	h.t.Helper()
	const calls, repeats = 20, 8
	if h.app.Timer == nil {
		return
	}
	h.frozen = true
	h.steps(calls)
	h.reading = false
	for _, late := range []time.Duration{5 * time.Second, 2 * time.Minute, 26 * time.Hour} {
		due := h.now.Due()
		if due == 0 || due > h.at.LogTime+uint64(365*24*time.Hour/time.Millisecond) {
			return
		}
		ms := max(due, h.at.LogTime) - h.at.LogTime + uint64(late.Milliseconds())
		h.at.LogTime, h.at.Now = h.at.LogTime+ms, h.at.Now+ms
		before := h.saved()()
		for range repeats {
			h.now = h.restored(before)
			h.report(h.compare(theTimer, false, func(c *application.Machine) []byte {
				at := h.at
				c.Expire(&at)
				return nil
			}))
		}
		h.calls = append(h.calls, theTimer)
	}
}
