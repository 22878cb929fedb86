package host

import (
	"slices"

	"github.com/drystone-store/drystone/raft"
)

// backlog has the sizes of appended entries, oldest first, until they are applied or compacted.
type backlog []backlogMark

// backlogMark holds the total size of consecutive entries, and the index of the last of them.
type backlogMark struct {
	last  raft.Index
	bytes int64
}

// add adds the sizes of entries, plus overhead bytes for each. An entry that is later overwritten
// in the log still counts until its index is applied.
func (b *backlog) add(entries []raft.Entry, overhead int64) {
	var m backlogMark
	for i := range entries {
		m.last, m.bytes = entries[i].Index, m.bytes+int64(len(entries[i].Data))+overhead
	}
	// Merge small writes into one mark, so that the backlog stays short even if the applier hangs.
	if n := len(*b); n > 0 && (*b)[n-1].bytes < 1<<20 {
		last := &(*b)[n-1]
		last.last, last.bytes = max(last.last, m.last), last.bytes+m.bytes
	} else if m.bytes > 0 {
		*b = append(*b, m)
	}
}

// removeUpTo removes the entries up to an index.
func (b *backlog) removeUpTo(index raft.Index) {
	*b = slices.DeleteFunc(*b, func(m backlogMark) bool { return m.last <= index })
}

// bytesUpTo returns the size of the entries up to an index. It leaves out a backlogMark that also
// covers later entries, so the result may be that much too low.
func (b backlog) bytesUpTo(index raft.Index) (bytes int64) {
	for _, m := range b {
		if m.last <= index {
			bytes += m.bytes
		}
	}
	return bytes
}

// Loaded records the entries that the node has read from its disk at the start.
func (h *Host) Loaded(entries []raft.Entry) {
	// Add each entry separately, because entries that are added together can only be removed together.
	for i := range entries {
		h.inMemory.add(entries[i:i+1], entryOverhead)
	}
}

// LogBytes returns the size of the log in memory, to within about 1 MiB.
func (h *Host) LogBytes(s *raft.Status) int64 {
	h.inMemory.removeUpTo(s.FirstIndex - 1)
	return h.inMemory.bytesUpTo(s.LastIndex)
}
