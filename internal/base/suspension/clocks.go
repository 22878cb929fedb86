//go:build linux || darwin

package suspension

import (
	"time"

	"golang.org/x/sys/unix"
)

func continuous() time.Duration { return read(continuousClock) }

func monotonic() time.Duration { return read(monotonicClock) }

// read returns the time of a clock. If the system refuses the continuous clock, it returns 0, and
// the meter measures no suspension.
func read(clock int32) time.Duration {
	var t unix.Timespec
	if unix.ClockGettime(clock, &t) != nil {
		return 0
	}
	return time.Duration(t.Nano())
}
