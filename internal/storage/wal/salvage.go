package wal

import (
	"bytes"
	"fmt"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// Salvaged holds the parts of a damaged log that are still readable.
type Salvaged struct {
	Cluster [16]byte // from the first valid start record; zero: there is none
	Node    uint64
	Runs    [][]raft.Entry // sequences of consecutive entries, oldest first; none is empty

	last   uint64 // the number of the last write group that was read
	intact bool   // no write group was unreadable since the last entry
}

// Salvage reads every valid write group of every segment, including those after damage, and changes
// nothing. After an unreadable group it begins a new run of entries, unless the next entry provably
// continues the previous run (see onEntry).
func Salvage(dir disk.Dir) (*Salvaged, error) {
	names, err := dir.List() // sorted by name, so the oldest segment comes first
	if err != nil {
		return nil, fmt.Errorf("list log: %w", err)
	}
	s := &Salvaged{}
	for _, name := range names {
		gen, salt, ok := parseSegmentName(name)
		if !ok {
			continue
		}
		data, err := readSectors(dir, name)
		if err != nil {
			return nil, fmt.Errorf("read segment %s: %w", name, err)
		}
		for off := int64(0); off < int64(len(data)); off += oldSectorBytes {
			if g, ok := groupAt(data, off, gen, salt); ok {
				s.onGroup(g)
				off = sectorEnd(g.end(), oldSectorBytes) - oldSectorBytes
			}
		}
	}
	return s, nil
}

// readSectors reads a file, with zeros in place of the sectors that the disk cannot read.
func readSectors(dir disk.Dir, name string) ([]byte, error) {
	file, err := dir.OpenRead(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return nil, err
	}
	data := make([]byte, size)
	if err := readFull(file, data, 0); !disk.IsUnreadable(err) {
		return data, err
	}
	for off := int64(0); off < size; off += sectorBytes {
		if sector := data[off:min(size, off+sectorBytes)]; readFull(file, sector, off) != nil {
			clear(sector)
		}
	}
	return data, nil
}

func (s *Salvaged) onGroup(g group) {
	s.intact = s.intact && g.number <= s.last+1
	s.last = g.number
	payload := bytes.Clone(g.payload) // copy, so that the entries do not pin the segment's buffer
	for len(payload) > 0 {
		rec, n, err := decodeRecord(payload)
		if err != nil {
			s.intact = false
			return
		}
		payload = payload[n:]
		switch {
		case rec.kind == recordEntry:
			s.onEntry(rec.entry)
		case rec.kind == recordStart && s.Cluster == [16]byte{}:
			s.Cluster, s.Node = rec.start.cluster, rec.start.node
		}
	}
}

func (s *Salvaged) onEntry(e raft.Entry) {
	intact := s.intact
	s.intact = true
	if n := len(s.Runs); n > 0 {
		run := s.Runs[n-1]
		first := run[0].Index
		if e.Index > first && e.Index-first <= raft.Index(len(run)) {
			// e continues the run only if the entry before e was not overwritten in an unreadable write
			// group. That is certain if both entries have the same term, or if no group was unreadable. It
			// is also certain if e is the no-op with which a later term begins: had that term's leader
			// overwritten the entry, its no-op would be in the unreadable group, and not here.
			before := run[e.Index-first-1].Term
			if before == e.Term || before < e.Term && (intact || e.Kind == raft.EntryNoop) {
				s.Runs[n-1] = append(run[:e.Index-first], e)
				return
			}
		}
	}
	s.Runs = append(s.Runs, []raft.Entry{e})
}
