package goldenlog

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"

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
	TTLMs uint64
	Items []namedItem
}

// namedItem is a kept name, or a job with a unique name or a group. Its value is the unique name.
type namedItem struct {
	Unique, Error           string
	Deliveries, DelayMs, At uint64
	Keeps, IsKept, IsDone   bool
	Group                   keyspace.JobGroup
	IsRetry, IsParked       bool
}

// batchOf returns a batch that merges the parts of a JSON array.
func batchOf(text string) *importer.Batch {
	var parts []struct {
		streamPart
		stackPart
	}
	decodeJSON(text, &parts)
	id := sha256.Sum256([]byte(text)) // the store would skip a part of an ID that a setup has used
	batch := &importer.Batch{ID: string(id[:]), Mode: importer.Merge}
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
	out = append(out, 0, byte(keyspace.Stack), 0)       // a first part, without a mark
	out = append(binary.AppendUvarint(out, p.TTLMs), 0) // without a head
	return codec.AppendBytes(append(out, byte(len(p.Items))), elements)
}

func (i *namedItem) appendTo(out []byte) []byte {
	const failureFollows, nameFollows, keptNameEnd, groupFollows = 0x80, 0x40, 0x60, 0x10
	value := i.Unique
	var end byte
	var details []byte
	if i.IsKept {
		end = keptNameEnd
		value = ""
	} else if i.Error != "" {
		end = failureFollows
		details = codec.AppendString(details, i.Error)
		details = append(details, 9, 3) // failed at 9 ms, after three deliveries
	}
	if i.Unique != "" || i.Group.Name == "" {
		end |= nameFollows
		details = codec.AppendBool(codec.AppendString(details, i.Unique), i.Keeps || i.IsDone)
	}
	if i.Group.Name != "" {
		end |= groupFollows
		details = binary.AppendUvarint(codec.AppendString(details, i.Group.Name), i.Group.Concurrency)
		details = codec.AppendBool(codec.AppendBool(details, i.IsRetry), i.IsParked)
	}
	member := binary.AppendUvarint(binary.AppendUvarint(nil, i.Deliveries), i.DelayMs)
	member = append(append(member, end), details...)
	if i.At > 0 {
		member = binary.AppendUvarint(member, i.At)
	}
	return codec.AppendString(codec.AppendBytes(out, member), value)
}

func streamID(ms uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, ms), 0)
}
