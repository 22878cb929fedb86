package suspension

import "golang.org/x/sys/unix"

const continuousClock, monotonicClock = unix.CLOCK_BOOTTIME, unix.CLOCK_MONOTONIC
