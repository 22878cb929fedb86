package goldenlog

import (
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/importer"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// streamPart is a part of an imported stream. Package importer has its encoding.
type streamPart struct {
	Stream   string
	Entries  []uint64        // the first halves of their IDs, ascending; at most eight
	Backlogs map[string]byte // by group, one bit for each entry
	Group    string          // if set, the entries are pending in this group
}

// batchOf returns a batch that merges the streamParts of a JSON array.
func batchOf(text string) *importer.Batch {
	var parts []streamPart
	decodeJSON(text, &parts)
	batch := &importer.Batch{ID: strings.Repeat("i", importer.IDBytes), Mode: importer.Merge}
	for i, p := range parts {
		batch.Parts = p.appendTo(batch.Parts, i > 0 && parts[i-1].Stream == p.Stream)
	}
	return batch
}

func (p *streamPart) appendTo(out []byte, continues bool) []byte {
	const groupMark, backlogMark = 3, 4
	var mark byte
	lastID := streamID(p.Entries[len(p.Entries)-1])
	head := slices.Clone(lastID)
	value := []byte{2, 1, 'f', 1, 'v'} // one field and its value
	if p.Group != "" {
		mark = groupMark
		head = codec.AppendString(append(head, 0, 0), p.Group) // after two empty counters
		head = append(codec.AppendBytes(head, lastID), 0)
		value = append(codec.AppendString(nil, "c"), 9, 3) // idle for 9 ms, and delivered three times
	} else if p.Backlogs != nil {
		mark = backlogMark
		var backlogs []byte
		for _, group := range slices.Sorted(maps.Keys(p.Backlogs)) {
			backlogs = append(codec.AppendString(backlogs, group), 1, p.Backlogs[group])
		}
		head = codec.AppendBytes(append(head, 0, 0), backlogs)
	}
	var elements []byte
	for _, ms := range p.Entries {
		elements = codec.AppendBytes(codec.AppendBytes(elements, streamID(ms)), value)
	}
	out = codec.AppendString(append(out, 0), p.Stream) // in database 0
	out = append(codec.AppendBool(out, continues), byte(keyspace.Stream), mark, 0)
	out = append(codec.AppendBytes(out, head), byte(len(p.Entries)))
	return codec.AppendBytes(out, elements)
}

func streamID(ms uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, ms), 0)
}
