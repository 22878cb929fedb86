package snapshot

import (
	"bytes"
	"encoding/binary"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/raft"
)

// AppendMeta appends the description of a snapshot, as the file and the log on disk have it.
func AppendMeta(dst []byte, m raft.SnapshotMeta) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, uint64(m.LastIncludedIndex))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(m.LastIncludedTerm))
	lists := [...][]raft.NodeID{m.Members.Voters, m.Members.Next, m.Members.Learners}
	for _, list := range lists {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(list)))
	}
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(m.Members.Directory)))
	for _, list := range lists {
		for _, id := range list {
			dst = binary.LittleEndian.AppendUint64(dst, uint64(id))
		}
	}
	return append(dst, m.Members.Directory...)
}

// ReadMeta reads what AppendMeta wrote. Nothing aliases the input.
func ReadMeta(d *codec.Decoder) raft.SnapshotMeta {
	m := raft.SnapshotMeta{
		LastIncludedIndex: raft.Index(d.Uint64()), LastIncludedTerm: raft.Term(d.Uint64()),
	}
	counts := [...]uint32{d.Uint32(), d.Uint32(), d.Uint32()}
	directory := uint64(d.Uint32())
	lists := [...]*[]raft.NodeID{&m.Members.Voters, &m.Members.Next, &m.Members.Learners}
	for i, list := range lists {
		for n := counts[i]; n > 0 && d.Err() == nil; n-- {
			*list = append(*list, raft.NodeID(d.Uint64()))
		}
	}
	if directory > raft.MaxDirectoryBytes {
		d.Fail(codec.ErrMalformed)
	}
	m.Members.Directory = bytes.Clone(d.Take(directory))
	return m
}
