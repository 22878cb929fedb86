package wire

import (
	"encoding/binary"

	"github.com/drystone-store/drystone/raft"
)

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
