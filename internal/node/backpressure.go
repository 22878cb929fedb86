package node

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/host"
)

// maxWriteDelay is the longest time for which backpressure delays a write. The delay is also
// limited to a quarter of the write's timeout.
const maxWriteDelay = time.Second

// backpressure delays writes before they enter the log, while memory is short and the log grows too
// fast for the snapshot that is being saved; see host.Snapshots.ShouldDelayWrites.
type backpressure struct {
	released      atomic.Pointer[chan struct{}] // nil while writes are not delayed
	delaysEntries atomic.Bool                   // the last result of ShouldDelayEntries
}

// update begins or ends the delays of writes and of received entries, as s advises. Calls must not
// overlap.
func (b *backpressure) update(s *host.Snapshots) {
	b.delaysEntries.Store(s.ShouldDelayEntries())
	switch delay, released := s.ShouldDelayWrites(), b.released.Load(); {
	case delay && released == nil:
		b.released.Store(new(make(chan struct{})))
	case !delay && released != nil:
		b.released.Store(nil)
		close(*released)
	}
}

// wait blocks while writes are delayed, until ctx ends or for maxWriteDelay at most. It returns at
// once unless a is a non-blocking write for the state machine.
func (b *backpressure) wait(ctx context.Context, a *Attempt) {
	released := b.released.Load()
	if released == nil || a.Read != nil || a.Wait != nil || !a.Request.Kind.IsForMachine() {
		return
	}
	select {
	case <-*released:
	case <-ctx.Done():
	case <-time.After(time.Duration(min(ms(maxWriteDelay), a.TimeoutMs/4)) * time.Millisecond):
	}
}
