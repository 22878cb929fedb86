package server

import (
	"time"

	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/node/memory"
)

// heapEvery is how often the server measures the heap and reports its size to the node. The node
// may therefore accept writes for that long after the heap has become full.
const heapEvery = 100 * time.Millisecond

// smallHeapEvery replaces heapEvery while the heap is so far below its limit that it cannot reach
// the limit within this longer interval.
const smallHeapEvery = 500 * time.Millisecond

// heapInterval returns the time until the heap must be measured again.
func heapInterval(h health.Heap) time.Duration {
	// Estimate the worst case at the end of smallHeapEvery: the heap may have doubled since the last
	// garbage collection, and it grows by less than 2 GiB/s, which is 1 GiB per interval.
	h.Live = 2*h.Live + 1<<30
	if h.Tight() {
		return heapEvery
	}
	return smallHeapEvery
}

// watchHeap periodically reports the size of the heap to the node. When the server stops, it closes
// guard and returns. shared is true if the node runs inside another program, and shares its heap.
func (s *Server) watchHeap(guard *memory.Guard, shared bool) {
	defer guard.Close()
	interval := heapEvery
	poll := time.NewTicker(interval)
	defer poll.Stop()
	for {
		select {
		case <-s.done:
			return
		case <-poll.C:
			live, limit := guard.Usage(s.maxHeapBytes.Load())
			s.heapBytes.Store(uint64(live))
			heap := health.Heap{Live: live, Limit: limit, Shared: shared}
			maxLive := s.node.SetHeap(heap) // this limit is 0 until the node has joined a cluster
			s.maxHeapBytes.Store(maxLive)
			if next := heapInterval(heap); next != interval && maxLive > 0 {
				interval = next
				poll.Reset(interval)
			}
		}
	}
}
