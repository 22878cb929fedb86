// Package suspension measures how long the machine has been suspended.
//
// Go's monotonic clock stops during a suspension, while other machines go on. A bound on the age
// of data must therefore add that time. Linux and macOS have a second clock that does not stop, and
// the suspension is the difference between the two. A hypervisor that freezes a guest without its
// knowledge may stop both clocks.
package suspension

import (
	"sync/atomic"
	"time"
)

// Meter measures the suspensions since its creation. It is safe for concurrent use.
type Meter struct {
	continuous, monotonic func() time.Duration

	initial time.Duration // the difference between the clocks at the start
	total   atomic.Int64  // the highest result of Total so far

	cachedAtMs atomic.Int64 // the wall clock just before CachedTotal last read the clocks
}

// NewMeter returns a meter for the system's clocks. It measures 0 on systems other than Linux and
// macOS.
func NewMeter() *Meter { return newMeter(continuous, monotonic) }

func newMeter(continuous, monotonic func() time.Duration) *Meter {
	// Time passes between the readings of the two clocks, and that delay must not count as a
	// suspension. So monotonic is read first here, which can only make initial too high. Total reads
	// it last, which can only make its difference too low. Both errors lower the result.
	before := monotonic()
	return &Meter{continuous: continuous, monotonic: monotonic, initial: continuous() - before}
}

// Total returns the sum of all suspensions. It never decreases, and costs two system calls.
func (m *Meter) Total() time.Duration {
	measured := int64(m.continuous() - m.monotonic() - m.initial)
	for {
		total := m.total.Load()
		if measured <= total || m.total.CompareAndSwap(total, measured) {
			return time.Duration(max(total, measured))
		}
	}
}

// CachedTotal is like Total, but reuses the last result while the wall clock shows the same
// millisecond. Reading the wall clock needs no system call, and a suspension advances it too.
func (m *Meter) CachedTotal() time.Duration {
	unixMs := time.Now().UnixMilli()
	if m.cachedAtMs.Load() == unixMs {
		return time.Duration(m.total.Load())
	}
	total := m.Total()
	m.cachedAtMs.Store(unixMs)
	return total
}
