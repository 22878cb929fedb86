package server

import (
	"time"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/node/memory"
)

// heapEvery is how often the node learns the size of the heap. Writes go on for that long after the
// heap is full.
const heapEvery = 100 * time.Millisecond

// watchHeap reports the size of the heap to the node until the server stops, and closes the guard.
func (s *Server) watchHeap(guard *memory.Guard, shared bool) {
	defer guard.Close()
	poll := time.NewTicker(heapEvery)
	defer poll.Stop()
	for {
		select {
		case <-s.done:
			return
		case <-poll.C:
			live, limit := guard.Usage(s.maxHeapBytes.Load())
			s.heapBytes.Store(uint64(live))
			s.maxHeapBytes.Store(s.node.SetHeap(host.Heap{Live: live, Limit: limit, Shared: shared}))
		}
	}
}
