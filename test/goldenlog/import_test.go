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

// stackPart is a part of an imported stack.
type stackPart struct {
	Stack string
	Items []namedItem
}

// namedItem is a unique job, whose value is its name, or else a kept name.
type namedItem struct {
	Unique, Error           string
	Deliveries, DelayMs, At uint64
	Keeps, IsKept, IsDone   bool
}

// batchOf returns a batch that merges the parts of a JSON array.
func batchOf(text string) *importer.Batch {
	var parts []struct {
		streamPart
		stackPart
	}
	decodeJSON(text, &parts)
	batch := &importer.Batch{ID: strings.Repeat("i", importer.IDBytes), Mode: importer.Merge}
	for i, p := range parts {
		if p.Stack != "" {
			batch.Parts = p.stackPart.appendTo(batch.Parts)
		} else {
			batch.Parts = p.streamPart.appendTo(batch.Parts, i > 0 && parts[i-1].Stream == p.Stream)
		}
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

func (p *stackPart) appendTo(out []byte) []byte {
	var elements []byte
	for _, item := range p.Items {
		elements = item.appendTo(elements)
	}
	out = codec.AppendString(append(out, 0), p.Stack)   // in database 0
	out = append(out, 0, byte(keyspace.Stack), 0, 0, 0) // a first part, without mark, TTL or head
	return codec.AppendBytes(append(out, byte(len(p.Items))), elements)
}

func (i *namedItem) appendTo(out []byte) []byte {
	const failureFollows, nameFollows, keptNameEnd = 0x80, 0x40, 0x60
	value := i.Unique
	member := binary.AppendUvarint(binary.AppendUvarint(nil, i.Deliveries), i.DelayMs)
	switch {
	case i.IsKept:
		member = append(member, keptNameEnd)
		value = ""
	case i.Error != "":
		member = codec.AppendString(append(member, nameFollows|failureFollows), i.Error)
		member = append(member, 9, 3) // failed at 9 ms, after three deliveries
	default:
		member = append(member, nameFollows)
	}
	member = codec.AppendBool(codec.AppendString(member, i.Unique), i.Keeps || i.IsDone)
	if i.At > 0 {
		member = binary.AppendUvarint(member, i.At)
	}
	return codec.AppendString(codec.AppendBytes(out, member), value)
}

func streamID(ms uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, ms), 0)
}
