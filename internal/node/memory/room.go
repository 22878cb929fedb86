package memory

import (
	"runtime"
	"runtime/metrics"
)

// MakeRoom runs a garbage collection, and waits for it, if the heap is near the collector's limit
// and has much garbage. Call it before allocating large blocks, with their total size in bytes.
// Otherwise the allocations can outrun a concurrent collection, and force the runtime to map more
// memory, which it never unmaps.
func MakeRoom(bytes int64) {
	s := []metrics.Sample{{Name: "/gc/gomemlimit:bytes"}}
	metrics.Read(s)
	limit := int64(s[0].Value.Uint64())
	if live, all := heapBytes(); all+bytes > limit/4*3 && all-live > limit/32 {
		runtime.GC()
	}
}
