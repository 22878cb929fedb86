package node

import (
	"sync/atomic"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/core/api"
)

// While a program's encoder fails, the node cannot compact its log, which eventually fills the
// memory. Only a write can fix the state, so the node keeps accepting small writes until they have
// used up a bounded reserve of memory.

const (
	// maxReserveWrite is the size in bytes of the largest command that the reserve accepts. The limit
	// shrinks from this value as the reserve is used up.
	maxReserveWrite = 4 << 10
	// reserveWriteOverhead is about how much memory a write takes in the log besides its command.
	reserveWriteOverhead = 256
	// maxWriteReserve limits the reserve on a node with much memory, in bytes.
	maxWriteReserve = 16 << 20
)

// writeReserve counts the memory that writes have taken from the reserve. Each successful snapshot
// resets it.
type writeReserve struct{ used atomic.Int64 }

// take reports whether a command of commandBytes fits into a reserve of size bytes, and if so
// charges it to the reserve. The size limit for a command shrinks as the reserve is used up. So
// when ordinary writes no longer fit, there is still space for a shorter write that fixes the
// state.
func (r *writeReserve) take(commandBytes int, size int64) bool {
	left := size - r.used.Load()
	if left <= 0 || int64(commandBytes) > maxReserveWrite*left/size {
		return false
	}
	r.used.Add(int64(commandBytes) + reserveWriteOverhead)
	return true
}

// fitsReserve reports whether r fits into the write reserve, and if so charges it. The node then
// accepts r although space is low and r frees none. The loop may call fitsReserve several times for
// one request, which only uses up the reserve sooner.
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
