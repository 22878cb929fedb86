package suspension

import (
	"time"

	"golang.org/x/sys/unix"
)

// continuous is mach_continuous_time.
func continuous() time.Duration { return read(unix.CLOCK_MONOTONIC_RAW) }

// monotonic is mach_absolute_time, which Go reads.
func monotonic() time.Duration { return read(unix.CLOCK_UPTIME_RAW) }

// read returns the time of a clock, or 0 if the system refuses it.
func read(clock int32) time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(clock, &t)
	return time.Duration(t.Nano())
}
