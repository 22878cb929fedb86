package host

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

func TestHeapFullUnlessItIsAnotherProgramsHeap(t *testing.T) {
	for heap, want := range map[Heap]bool{
		{Live: 800, Limit: 1600, Own: 99}:                true,
		{Live: 800, Limit: 1600, Own: 99, Shared: true}:  false,
		{Live: 800, Limit: 1600, Own: 100, Shared: true}: true,
		{Live: 799, Limit: 1600, Own: 100, Shared: true}: false,
	} {
		if got := heap.Full(&api.Settings{MaxDataBytes: 200}); got != want {
			t.Errorf("%+v: Full = %v", heap, got)
		}
	}
}

func TestLogBytesFallWithCompaction(t *testing.T) {
	var h Host
	data := make([]byte, 1<<20-entryOverhead)
	h.Loaded([]raft.Entry{{Index: 1, Data: data}, {Index: 2, Data: data}, {Index: 3, Data: data}})
	for first := raft.Index(1); first <= 4; first++ {
		got, want := h.LogBytes(&raft.Status{FirstIndex: first, LastIndex: 3}), int64(4-first)<<20
		if got != want {
			t.Errorf("from entry %d on, the log has %d bytes, want %d", first, got, want)
		}
	}
}
