package host

import (
	"testing"

	"github.com/drystone-store/drystone/raft"
)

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
