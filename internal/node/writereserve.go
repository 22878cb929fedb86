package node

import (
	"sync/atomic"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/core/api"
)

// While a program's encoder fails, the node cannot compact its log, which fills the memory in the
// end. Only a write can fix the state, so small writes go on for a bounded reserve.

const (
	// maxReserveWrite is the size of the largest command that an unused reserve takes, in bytes.
	maxReserveWrite = 4 << 10
	// reserveWriteOverhead is about how much memory a write takes in the log besides its command.
	reserveWriteOverhead = 256
	// maxWriteReserve limits the reserve on a node with much memory, in bytes.
	maxWriteReserve = 16 << 20
)

// writeReserve is the memory for such writes. Each snapshot that succeeds renews it.
type writeReserve struct{ used atomic.Int64 }

// take reports whether a command fits into a reserve of a size, and if so counts it. The limit for
// a command shrinks with the reserve, so ordinary writes leave room for one that is shorter.
func (r *writeReserve) take(commandBytes int, size int64) bool {
	left := size - r.used.Load()
	if left <= 0 || int64(commandBytes) > maxReserveWrite*left/size {
		return false
	}
	r.used.Add(int64(commandBytes) + reserveWriteOverhead)
	return true
}

// fitsReserve reports whether a request that frees no space is accepted although space is low. The
// loop may ask several times about one request, which only uses up the reserve sooner.
func (n *member) fitsReserve(r *api.Request) bool {
	if !n.applier.keepsLog() || !r.Kind.IsForMachine() {
		return false
	}
	size := int64(maxWriteReserve)
	if _, heap := n.applied(); heap.Limit > 0 {
		size = min(size, shares.WriteReserve.Of(heap.Limit))
	}
	return n.applier.encoder.reserve.take(len(r.Command), size)
}
