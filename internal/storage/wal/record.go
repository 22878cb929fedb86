package wal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/raft"
)

// Records fill a group. Each is a multiple of 8 bytes; integers are little-endian and of fixed
// width; bytes without a meaning are zero, and checked to be: one value has one encoding.
//
// These are the kinds. A number in parentheses after a field is its size in bytes, and package
// members has the encoding of the directory.
//
//   - 1 start (64 bytes): kind (1), format version (1) = 2, zero (6), cluster (16; zero: not known
//     yet), node (8), generation of the segment that this one continues (8; 0: none), length of the
//     file when it was created (8; 0: unknown, because the disk was full), index and term of the
//     last entry before (8 + 8).
//   - 2 hard (24 bytes): kind (1), zero (7), currentTerm (8), votedFor (8).
//   - 3 snapshot (40 + 8n + directory bytes): kind (1), 1 if the log after it is kept (1), zero
//     (6), last included index and term (8 + 8), number of voters, next voters and learners (4 +
//     4 + 4), length of the directory (4), their ids (8 each), the directory, zeros up to a
//     multiple of 8.
//   - 4 entry (24 + data bytes): kind (1), entry kind (1), zero (2), data length (4, at most 2^30),
//     index (8), term (8), data, zeros up to a multiple of 8.
//   - 5 commit (16 bytes): kind (1), zero (7), index up to which the log was known to be committed
//     when the group was written (8).
//
// Every segment begins with its only start record. Next come the current hard and commit records,
// and the last snapshot record if there was one. They are repeated in the segment's first group so
// that a reader need not search older segments for them.
//
// A reader rebuilds the log by applying the records in order:
//
//   - A hard record replaces the node's term and vote.
//   - A snapshot record discards all entries, unless it has the flag that keeps the log. An emptied
//     log continues after the snapshot's index.
//   - An entry record appends an entry, after deleting any entries with the same or a higher index.
const (
	recordStart    = 1 // the first record of a segment
	recordHard     = 2 // term and vote
	recordSnapshot = 3 // the log continues after a received snapshot
	recordEntry    = 4 // an entry; it replaces all entries from its index on
	recordCommit   = 5 // the log is committed up to this index at least

	// Version 1 began groups at every 512 bytes.
	formatVersion = 2

	startBytes  = 64
	hardBytes   = 24
	commitBytes = 16
	entryBytes  = 24 // and the data
)

var kindNames = [...]string{"", "start", "hard", "snapshot", "entry", "commit"}

// start says to which node a segment belongs, and where the log ended before it.
type start struct {
	version  byte // of the format; 0 stands for the current
	cluster  [16]byte
	node     uint64
	previous uint64 // generation of the segment this one continues; 0: none
	size     uint64 // of the file when it was begun; it gets shorter only once there is a newer one
	last     raft.Index
	lastTerm raft.Term
}

// sector is what the groups of the segment are aligned to.
func (s *start) sector() int64 {
	if s.version == 1 {
		return oldSectorBytes
	}
	return sectorBytes
}

// record is one decoded record; kind says which of the rest is set.
type record struct {
	kind  byte
	start start
	hard  raft.HardState
	upto  raft.Index // committed
	meta  raft.SnapshotMeta
	keep  bool // with meta: the log behind it is kept
	entry raft.Entry
}

func appendStart(dst []byte, s start) []byte {
	if s.version == 0 {
		s.version = formatVersion
	}
	dst = append(dst, recordStart, s.version, 0, 0, 0, 0, 0, 0)
	dst = append(dst, s.cluster[:]...)
	dst = append64(dst, s.node)
	dst = append64(dst, s.previous)
	dst = append64(dst, s.size)
	dst = append64(dst, uint64(s.last))
	return append64(dst, uint64(s.lastTerm))
}

func appendHard(dst []byte, h raft.HardState) []byte {
	dst = append(dst, recordHard, 0, 0, 0, 0, 0, 0, 0)
	dst = append64(dst, uint64(h.CurrentTerm))
	return append64(dst, uint64(h.VotedFor))
}

func appendCommit(dst []byte, upto raft.Index) []byte {
	return append64(append(dst, recordCommit, 0, 0, 0, 0, 0, 0, 0), uint64(upto))
}

func appendSnapshot(dst []byte, m raft.SnapshotMeta, keep bool) []byte {
	var k byte
	if keep {
		k = 1
	}
	dst = snapshot.AppendMeta(append(dst, recordSnapshot, k, 0, 0, 0, 0, 0, 0), m)
	return append(dst, noHeader[:padding(len(m.Members.Directory))]...)
}

func appendEntry(dst []byte, e raft.Entry) []byte {
	dst = append(dst, recordEntry, byte(e.Kind), 0, 0)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(e.Data)))
	dst = append64(dst, uint64(e.Index))
	dst = append64(dst, uint64(e.Term))
	dst = append(slices.Grow(dst, len(e.Data)+3*sectorBytes), e.Data...) // the group's end fits too
	return append(dst, noHeader[:padding(len(e.Data))]...)
}

func append64(dst []byte, v uint64) []byte { return binary.LittleEndian.AppendUint64(dst, v) }

func padding(n int) int { return -n & (alignBytes - 1) }

// decodeRecord reads the record at the beginning of b and returns its length. Entry.Data aliases b.
func decodeRecord(b []byte) (r record, n int, err error) {
	if len(b) < alignBytes {
		return record{}, 0, fmt.Errorf("record is too short: %d bytes, the minimum is %d", len(b),
			alignBytes)
	}
	switch r.kind = b[0]; r.kind {
	case recordStart:
		if version := b[1]; version == 0 || version > formatVersion {
			return record{}, 0, fmt.Errorf("unsupported format version %d", version)
		}
		n, err = fixed(b, 2, startBytes)
		if err == nil {
			r.start = decodeStart(b)
		}
	case recordHard:
		n, err = fixed(b, 1, hardBytes)
		if err == nil {
			r.hard = raft.HardState{CurrentTerm: raft.Term(u64(b[8:])), VotedFor: raft.NodeID(u64(b[16:]))}
		}
	case recordCommit:
		n, err = fixed(b, 1, commitBytes)
		if err == nil {
			r.upto = raft.Index(u64(b[8:]))
		}
	case recordSnapshot:
		r.keep = b[1] == 1
		r.meta, n, err = decodeSnapshot(b)
	case recordEntry:
		r.entry, n, err = decodeEntry(b)
	default:
		err = fmt.Errorf("record of unknown kind %d", r.kind)
	}
	if err != nil {
		return record{}, 0, err
	}
	return r, n, nil
}

// fixed checks that a record of n bytes is there, and that its first word is zero from byte from.
func fixed(b []byte, from, n int) (int, error) {
	if len(b) < n {
		return 0, fmt.Errorf("%s record is truncated", kindNames[b[0]])
	}
	return n, reserved(b[from:alignBytes])
}

func reserved(b []byte) error {
	for _, c := range b {
		if c != 0 {
			return fmt.Errorf("reserved bytes are not zero")
		}
	}
	return nil
}

func decodeStart(b []byte) start {
	s := start{
		version:  b[1],
		node:     u64(b[24:]),
		previous: u64(b[32:]),
		size:     u64(b[40:]),
		last:     raft.Index(u64(b[48:])),
		lastTerm: raft.Term(u64(b[56:])),
	}
	copy(s.cluster[:], b[8:24])
	return s
}

func decodeSnapshot(b []byte) (m raft.SnapshotMeta, n int, err error) {
	if b[1] > 1 {
		return m, 0, fmt.Errorf("snapshot record has the invalid keep-log flag %d, expected 0 or 1", b[1])
	}
	d := codec.NewDecoder(b[alignBytes:])
	m = snapshot.ReadMeta(&d)
	rest := d.Take(uint64(padding(len(m.Members.Directory))))
	if err := d.Err(); err != nil {
		return m, 0, fmt.Errorf("snapshot record: %w", err)
	}
	return m, len(b) - d.Len(), cmp.Or(reserved(b[2:alignBytes]), reserved(rest))
}

func decodeEntry(b []byte) (e raft.Entry, n int, err error) {
	if len(b) < entryBytes {
		return e, 0, fmt.Errorf("entry record is truncated")
	}
	if err := reserved(b[2:4]); err != nil {
		return e, 0, err
	}
	n = entryBytes
	size := int(binary.LittleEndian.Uint32(b[4:]))
	if size > MaxEntryBytes || size+padding(size) > len(b)-n {
		return e, 0, fmt.Errorf("entry record declares %d bytes of data: it is truncated, or exceeds "+
			"the maximum size", size)
	}
	e = raft.Entry{
		Kind:  raft.EntryKind(b[1]),
		Index: raft.Index(u64(b[8:])),
		Term:  raft.Term(u64(b[16:])),
	}
	if size > 0 {
		e.Data = b[n : n+size : n+size]
	}
	n += size
	if err := reserved(b[n : n+padding(size)]); err != nil {
		return e, 0, err
	}
	return e, n + padding(size), nil
}

func u64(b []byte) uint64 { return binary.LittleEndian.Uint64(b) }

func cloneMeta(m raft.SnapshotMeta) *raft.SnapshotMeta {
	m.Members.Voters = slices.Clone(m.Members.Voters)
	m.Members.Next = slices.Clone(m.Members.Next)
	m.Members.Learners = slices.Clone(m.Members.Learners)
	m.Members.Directory = bytes.Clone(m.Members.Directory)
	return &m
}
