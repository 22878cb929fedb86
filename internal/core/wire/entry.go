package wire

import (
	"encoding/binary"

	"github.com/drystone-store/drystone/raft"
)

// slotBytes is what an entry takes inside AppendEntries, without its data.
const slotBytes = 8 + 1 + 4

// appendSlots writes the entries of an AppendEntries. Their indexes follow from PrevLogIndex. They
// are not sent, so there can be no gap.
func appendSlots(dst []byte, prevLogIndex raft.Index, entries []raft.Entry) []byte {
	dst = appendU32(dst, uint32(len(entries)))
	for i := range entries {
		e := &entries[i]
		assert(e.Index == prevLogIndex+1+raft.Index(i), "AppendEntries with a gap")
		dst = appendU64(dst, uint64(e.Term))
		dst = append(dst, uint8(e.Kind))
		dst = appendBytes(dst, e.Data)
	}
	return dst
}

func (c *cursor) slots(prevLogIndex raft.Index) []raft.Entry {
	n := c.count(slotBytes)
	if n == 0 {
		return nil
	}
	if prevLogIndex+raft.Index(n) < prevLogIndex {
		c.fail()
		return nil
	}
	entries := make([]raft.Entry, n)
	for i := range entries {
		entries[i] = raft.Entry{
			Index: prevLogIndex + 1 + raft.Index(i),
			Term:  raft.Term(c.Uint64()),
			Kind:  raft.EntryKind(c.Byte()),
			Data:  c.bytes(),
		}
	}
	return entries
}

// appendMeta writes the members as they stand in the log, so that they have one encoding.
func appendMeta(dst []byte, m raft.SnapshotMeta) []byte {
	dst = appendU64(dst, uint64(m.LastIncludedIndex))
	dst = appendU64(dst, uint64(m.LastIncludedTerm))
	at := len(dst)
	dst = raft.EncodeMembers(append(dst, 0, 0, 0, 0), m.Members)
	binary.LittleEndian.PutUint32(dst[at:], uint32(len(dst)-at-4))
	return dst
}

func (c *cursor) meta() raft.SnapshotMeta {
	m := raft.SnapshotMeta{
		LastIncludedIndex: raft.Index(c.Uint64()), LastIncludedTerm: raft.Term(c.Uint64()),
	}
	members, err := raft.DecodeMembers(c.bytes())
	if err != nil {
		c.fail()
	}
	m.Members = members
	return m
}
