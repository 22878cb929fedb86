package wal

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// LastConfig returns the configuration entry that was written last, or the zero Entry. Like Salvage
// it skips damage and changes nothing, but it keeps no other entry in memory. It reads the segments
// newest first, and stops once the remaining ones hold no entry after the index since.
func LastConfig(dir disk.Dir, since raft.Index) (last raft.Entry, err error) {
	names, err := dir.List() // sorted by name, so the oldest segment comes first
	if err != nil {
		return last, fmt.Errorf("list log: %w", err)
	}
	for _, name := range slices.Backward(names) {
		done := false
		err := visitRecords(dir, name, func(r *record) {
			switch {
			case r.kind == recordStart:
				done = r.start.last <= since
			case r.kind == recordEntry && r.entry.Kind == raft.EntryConfig:
				last = r.entry
				last.Data = bytes.Clone(last.Data) // copy, so that the segment's buffer can be freed
				done = true
			}
		})
		if err != nil || done {
			return last, err
		}
	}
	return last, nil
}

// visitRecords passes each valid record of a file to visit, if the file is a segment.
func visitRecords(dir disk.Dir, name string, visit func(*record)) error {
	gen, salt, ok := parseSegmentName(name)
	if !ok {
		return nil
	}
	data, err := readSectors(dir, name)
	if err != nil {
		return fmt.Errorf("read segment %s: %w", name, err)
	}
	var r record
	for off := int64(0); off < int64(len(data)); off += oldSectorBytes {
		g, ok := groupAt(data, off, gen, salt)
		if !ok {
			continue
		}
		for payload, n := g.payload, 0; len(payload) > 0; payload = payload[n:] {
			if r, n, err = decodeRecord(payload); err != nil {
				break
			}
			visit(&r)
		}
		off = sectorEnd(g.end(), oldSectorBytes) - oldSectorBytes
	}
	return nil
}
