package suspension

import (
	"time"

	"golang.org/x/sys/unix"
)

// continuous returns mach_continuous_time, which keeps running during a suspension.
func continuous() time.Duration { return read(unix.CLOCK_MONOTONIC_RAW) }

// monotonic returns mach_absolute_time, which is Go's monotonic clock.
func monotonic() time.Duration { return read(unix.CLOCK_UPTIME_RAW) }

// read returns the time of a clock, or 0 if the system refuses it.
func read(clock int32) time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(clock, &t)
	return time.Duration(t.Nano())
}
