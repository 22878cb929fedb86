package client

import (
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// This file repeats a part of internal/base/suspension, because that package imports
// golang.org/x/sys, and the client depends on no other module.

const clockMonotonic, clockBoottime = 1, 7

// initialLead returns how far CLOCK_BOOTTIME was ahead of CLOCK_MONOTONIC at the first call. It
// reads the two clocks in the opposite order to timeSuspended, so that a delay between two readings
// never counts as a suspension.
var initialLead = sync.OnceValue(func() time.Duration {
	monotonic := readClock(clockMonotonic)
	return readClock(clockBoottime) - monotonic
})

// suspensionReading is a result of timeSuspended, with the wall clock just before it.
type suspensionReading struct {
	unixMs    int64
	suspended time.Duration
}

var lastSuspension atomic.Pointer[suspensionReading]

// timeSuspended returns how long the machine has been suspended since the first call. It reuses its
// last result while the wall clock shows the same millisecond: reading the wall clock needs no
// system call, and a suspension advances it too.
func timeSuspended() time.Duration {
	unixMs := time.Now().UnixMilli()
	if last := lastSuspension.Load(); last != nil && last.unixMs == unixMs {
		return last.suspended
	}
	initial := initialLead()
	suspended := max(0, readClock(clockBoottime)-readClock(clockMonotonic)-initial)
	lastSuspension.Store(&suspensionReading{unixMs, suspended})
	return suspended
}

// readClock returns the time of a clock, or 0 if the system refuses it.
func readClock(id uintptr) time.Duration {
	var t syscall.Timespec
	_, _, _ = syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, id, uintptr(unsafe.Pointer(&t)), 0)
	return time.Duration(t.Nano())
}
