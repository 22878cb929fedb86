package faultlease

import (
	"sync"
	"time"
)

// Duration is how long a lease lasts after its last fault or renewal. The dashboard's
// lessonlease.js has the same value.
const Duration = 15 * time.Second

// Timers holds one process's timers of leases, by the lease's name. It is safe for concurrent use.
type Timers struct {
	undo func(lease string)

	mu     sync.Mutex
	timers map[string]*time.Timer
}

// NewTimers returns timers that call undo when a lease expires or is ended. undo must end the
// faults that the lease still has, and may be called for a lease that has none.
func NewTimers(undo func(lease string)) *Timers {
	return &Timers{undo: undo, timers: map[string]*time.Timer{}}
}

// Start begins a lease, or renews it if it exists. Call it after injecting a fault of the lease.
func (t *Timers) Start(lease string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if timer := t.timers[lease]; timer != nil {
		timer.Reset(Duration)
		return
	}
	t.timers[lease] = time.AfterFunc(Duration, func() { t.End(lease) })
}

// Renew extends a lease to Duration from now. It does nothing if the lease does not exist.
func (t *Timers) Renew(lease string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if timer := t.timers[lease]; timer != nil {
		timer.Reset(Duration)
	}
}

// End ends a lease now, and returns when its faults are undone.
func (t *Timers) End(lease string) {
	t.mu.Lock()
	if timer := t.timers[lease]; timer != nil {
		timer.Stop()
		delete(t.timers, lease)
	}
	t.mu.Unlock()
	t.undo(lease)
}
