package node

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/core/host"
)

// memory holds the node's latest measurements of its heap and of the size of its data.
type memory struct {
	heap  health.Heap
	gauge host.Gauge // used only if the machine does not count its own bytes
}

// SetHeap records how much of the node's memory is in use. Call it periodically. It returns the
// size at which the heap is full, or 0 if that is not known.
func (n *Node) SetHeap(heap health.Heap) (maxLive int64) {
	m := n.joined()
	if m == nil {
		return 0
	}
	m.memory.with(func(s *memory) {
		heap.Counted = s.heap.Counted
		s.heap = heap
	})
	m.checkMemory()
	if heap.Low() {
		m.applier.wake() // a snapshot may be due, which frees the log
	}
	return heap.MaxLive()
}

// AtQuota reports whether the data has reached the setting max_data_bytes, as far as this node has
// applied the log.
func (n *Node) AtQuota() bool {
	m := n.joined()
	if m == nil {
		return false
	}
	at := m.point.Load() // every write calls AtQuota, so avoid a lock and a copy of the state
	return at.Settings.AtQuota(max(at.DataBytes, m.measuredBytes.Load()))
}

// HeapFull reports whether the node refuses writes because of the size of its heap.
func (n *Node) HeapFull() (full bool) {
	if m := n.joined(); m != nil {
		m.space.with(func(*host.DiskSpace) { full = m.heapFull })
	}
	return full
}

// applied returns a summary of the applied state, including the size of its data, and the latest
// measurement of the heap.
func (n *member) applied() (at health.State, heap health.Heap) {
	at = *n.point.Load()
	n.memory.with(func(s *memory) {
		at.DataBytes, heap = max(at.DataBytes, s.gauge.Bytes), s.heap
	})
	heap.Own = int64(at.DataBytes)
	if seen := n.seen.Load(); seen != nil {
		heap.Own += seen.logBytes
		if n.applier.keepsLog() {
			heap.KeptLog = seen.logBytes
		}
	}
	return at, heap
}

// checkMemory determines whether the heap is full, and reports a change to the loop.
func (n *member) checkMemory() {
	n.space.with(func(s *host.DiskSpace) {
		// Read the sizes under the lock, so that a concurrent call cannot report older ones last.
		at, heap := n.applied()
		if full := heap.Full(&at.Settings); full != n.heapFull {
			n.heapFull = full
			n.reportSpace(s)
		}
	})
}

// reportSpace sends the level of free space to the loop, which decides by that level which requests
// to accept. A full heap counts as low disk space, and missing files count as no space. The caller
// holds n.space.
func (n *member) reportSpace(disk *host.DiskSpace) {
	left := disk.Left()
	if n.heapFull {
		left = max(left, api.SpaceLow)
	}
	if n.missing.Load() != nil {
		left = api.SpaceNone
	}
	n.inbox.put(func(p *host.Events) { p.Space = left })
}

// measureIfDue updates the size of the state, if that is due and the machine does not count its own
// bytes. A measurement freezes the state, and counts its bytes on another goroutine while the
// applier continues.
func (a *applier) measureIfDue() {
	if a.traits.Quota.Measure == nil {
		return
	}
	n, saving, begin, waitMs := a.node, false, false, uint64(0)
	a.snapshots.with(func(s *host.Snapshots) { saving = s.Saving() })
	if _, heap := n.applied(); saving && heap.Tight() {
		return
	}
	settings, _ := a.State.Settings()
	if settings.MaxDataBytes == 0 && a.traits.Quota.SavedBytes != nil {
		n.memory.with(func(s *memory) { s.gauge.Estimate(a.traits.Quota.SavedBytes()) })
		return
	}
	n.memory.with(func(s *memory) {
		begin, waitMs = s.gauge.Begin(n.now(), a.State.Point().Op, a.Applied, settings.MaxDataBytes)
	})
	if waitMs > 0 {
		a.remeasure.Reset(time.Duration(waitMs) * time.Millisecond)
	}
	if !begin {
		return
	}
	a.flush()
	count := a.traits.Quota.Measure()
	n.memory.with(func(s *memory) { s.gauge.Frozen(n.now()) })
	ctx, cancel := context.WithCancel(n.ctx)
	a.stopMeasuring = cancel
	a.measuring.Add(1)
	n.running.Go(func() {
		defer a.measuring.Done()
		defer cancel()
		began := time.Now()
		bytes, err := count(ctx.Err)
		a.recordEncoderError(err, began)
		n.memory.with(func(s *memory) {
			if ctx.Err() != nil {
				bytes = s.gauge.Bytes // the count is incomplete
			} else if err != nil {
				bytes = max(bytes, s.gauge.Bytes) // the count is only a lower bound
			}
			s.gauge.End(n.now(), bytes)
			n.measuredBytes.Store(bytes)
		})
		a.wake() // the state may have changed meanwhile
	})
}
