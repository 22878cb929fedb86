package node

import "time"

// ticker schedules the loop's ticks, at multiples of a period since the node's start. Like
// time.Ticker, it drops the ticks that a slow or paused process misses. For an idle node it can
// also skip ticks on purpose: those do not wake the process, and are counted afterwards
// (docs/adr/0037).
//
// Its times are durations since the node's start. A loop turn calls takeSkipped, then takeDue if
// the timer has fired, and then schedule. loop.mu guards the ticker.
type ticker struct {
	start  time.Time
	period time.Duration
	timer  *time.Timer

	next   time.Duration // the first tick that has not been taken
	wakeAt time.Duration // the tick for which the timer is set; the ticks before it are skipped
}

func newTicker(start time.Time, period time.Duration) ticker {
	t := ticker{start: start, period: period}
	t.next = t.after(time.Since(start))
	t.wakeAt = t.next
	t.timer = time.NewTimer(t.wakeAt - time.Since(start))
	return t
}

// after returns the time of the first tick after at.
func (t *ticker) after(at time.Duration) time.Duration { return at.Truncate(t.period) + t.period }

// takeSkipped returns how many ticks have been skipped since the last call.
func (t *ticker) takeSkipped(now time.Duration) (ticks int) {
	for t.next < t.wakeAt && t.next <= now {
		t.next += t.period
		ticks++
	}
	return ticks
}

// takeDue reports whether a tick is due, and if so consumes it. No tick is due if another loop turn
// has moved the timer since it fired.
func (t *ticker) takeDue(now time.Duration) bool {
	if now < t.wakeAt {
		return false
	}
	t.next = t.after(now)
	return true
}

// schedule sets the timer for the next tick that must wake the loop. It skips up to skip ticks, but
// only ticks that lie between now and untilMs.
func (t *ticker) schedule(now time.Duration, skip int, untilMs uint64) {
	at := t.next
	for ; skip > 0 && now < at && ms(at) < untilMs; skip-- {
		at += t.period
	}
	if at != t.wakeAt {
		t.wakeAt = at
		t.timer.Reset(at - time.Since(t.start))
	}
}
