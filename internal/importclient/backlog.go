package importclient

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// An imported stream entry may arrive below the position of an existing consumer group, which would
// never read it. The cluster makes such an entry pending if the input's group of the same name had
// not finished it. A group's backlog marks those unfinished entries, with one bit for each entry of
// a part.
//
// An export lists the groups after the entries, so this file first collects the groups, and then
// adds their backlogs to each part with entries. Backlogs change neither the input's ID nor the
// numbers of its parts.
//
// Only the first 256 groups of a stream have backlogs. For any other group, the import restores
// only the entries that were pending in the input, and reports every entry at or below the group's
// position as hidden (see Entries.Hidden).
//
// Workers that run during an import can interfere in two ways. An entry that is pending in the
// input becomes pending when the import reaches the group's line, even if a worker has acknowledged
// it meanwhile. And a group that a worker creates at $, the end of the stream, skips the entries
// that were imported before.

const (
	maxBacklogBits   = 1 << 16 // in one batch
	maxBacklogGroups = maxBacklogBits / maxPartElements
)

// inputGroup is a consumer group of the input.
type inputGroup struct {
	name, lastID []byte
	pending      map[[streamIDBytes]byte]bool
}

// inputGroups holds the first maxBacklogGroups consumer groups of each stream.
type inputGroups map[Object][]*inputGroup

// collect records the consumer group and the pending entries of a part, if it has any.
func (all inputGroups) collect(p *importPart) {
	if p.mark != markGroup {
		return
	}
	head := codec.NewDecoder(p.head[streamIDBytes:])
	head.Uvarint() // the count of added entries
	head.Bytes()   // the highest deleted ID
	name, lastID := head.Bytes(), head.Bytes()
	g := all.findOrAdd(p.object(), name, lastID)
	for d := codec.NewDecoder(p.elements); g != nil && d.Len() > 0; {
		id, _ := d.Bytes(), d.Bytes()
		if len(id) > 0 {
			g.pending[[streamIDBytes]byte(id)] = true
		}
	}
}

// findOrAdd returns the named consumer group of a stream, and adds it if it is new. It returns nil
// if the group is new and the stream already has maxBacklogGroups.
func (all inputGroups) findOrAdd(stream Object, name, lastID []byte) *inputGroup {
	for _, g := range all[stream] {
		if bytes.Equal(g.name, name) {
			return g
		}
	}
	if len(all[stream]) == maxBacklogGroups {
		return nil
	}
	g := &inputGroup{bytes.Clone(name), bytes.Clone(lastID), map[[streamIDBytes]byte]bool{}}
	all[stream] = append(all[stream], g)
	return g
}

// backlog returns a bit for each entry of p. The bit is set if the entry is undelivered or pending
// in g.
func (g *inputGroup) backlog(p *importPart) []byte {
	bits := make([]byte, (p.count+7)/8)
	d := codec.NewDecoder(p.elements)
	for i := range p.count {
		id, _ := d.Bytes(), d.Bytes()
		if bytes.Compare(id, g.lastID) > 0 || g.pending[[streamIDBytes]byte(id)] {
			bits[i/8] |= 1 << (i % 8)
		}
	}
	return bits
}

// addBacklogs appends to p.head the backlog of each consumer group of p's stream, if p has entries.
func (r *importRun) addBacklogs(p *importPart) {
	if !p.hasEntries() {
		return
	}
	var backlogs []byte
	for _, g := range r.input.groups[p.object()] {
		longer := codec.AppendBytes(codec.AppendBytes(backlogs, g.name), g.backlog(p))
		if len(longer)+len(p.elements) > maxElementBytes {
			break // the request would be too large; the remaining groups get no backlog
		}
		backlogs = longer
		p.backlogBits += p.count
	}
	if backlogs == nil {
		return
	}
	const emptyCountsBytes = 2
	head := make([]byte, max(len(p.head), streamIDBytes+emptyCountsBytes))
	copy(head, p.head)
	p.head = codec.AppendBytes(head, backlogs)
	p.mark = markBacklog
}
