package suspension

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

func continuous() time.Duration { return read(unix.CLOCK_BOOTTIME) }

func monotonic() time.Duration { return read(unix.CLOCK_MONOTONIC) }

// read returns the time of a clock, or 0 if the system call fails. If that happens for the
// continuous clock, the Meter measures no suspension.
//
// It makes a raw system call, because unix.ClockGettime would wake the runtime's monitor thread at
// each tick of an idle node.
func read(clock uintptr) time.Duration {
	var t unix.Timespec
	_, _, _ = unix.RawSyscall(unix.SYS_CLOCK_GETTIME, clock, uintptr(unsafe.Pointer(&t)), 0)
	return time.Duration(t.Nano())
}
