package client

import "bytes"

// The cluster makes an entry pending if it arrives below the position of an existing group,
// and the input's group of that name had not finished it. An export has the groups after the
// entries, so this file collects the groups, and adds their backlogs to each part with entries.
// Backlogs change neither the input's ID nor the numbers of its parts.
//
// Only the first 256 groups of a stream have backlogs. For any other group, the import restores
// only the entries that were pending in the input, and reports every entry at or below the group's
// position as hidden. An entry that is pending in the input becomes pending when the import reaches
// the group's line, even if a worker has acknowledged it meanwhile. A group that a worker creates
// at $ during the import skips the entries that were imported before.

const (
	// importUndoSince is the cluster version that accepts backlogs, and stores an import's report.
	importUndoSince = 7

	maxBacklogBits   = 1 << 16 // of a batch
	maxBacklogGroups = maxBacklogBits / maxPartElements
)

// inputGroup is a consumer group of the input.
type inputGroup struct {
	name, lastID []byte
	pending      map[[streamIDBytes]byte]bool
}

// inputGroups has the first maxBacklogGroups groups of each stream.
type inputGroups map[ImportObject][]*inputGroup

// collect records the group and the pending entries of a part, if it has any.
func (all inputGroups) collect(p *importPart) {
	if p.mark != markGroup {
		return
	}
	head := partDecoder(p.head[streamIDBytes:])
	head.number() // the count of added entries
	head.bytes()  // the highest deleted ID
	name, lastID := head.bytes(), head.bytes()
	g := all.findOrAdd(p.object(), name, lastID)
	for d := partDecoder(p.elements); g != nil && len(d) > 0; {
		id, _ := d.bytes(), d.bytes()
		if len(id) > 0 {
			g.pending[[streamIDBytes]byte(id)] = true
		}
	}
}

// findOrAdd returns a group of a stream, or nil if the stream has too many.
func (all inputGroups) findOrAdd(stream ImportObject, name, lastID []byte) *inputGroup {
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

// backlog returns a bit for each entry of a part, which is set if it is undelivered or pending.
func (g *inputGroup) backlog(p *importPart) []byte {
	bits := make([]byte, (p.count+7)/8)
	d := partDecoder(p.elements)
	for i := range p.count {
		id, _ := d.bytes(), d.bytes()
		if bytes.Compare(id, g.lastID) > 0 || g.pending[[streamIDBytes]byte(id)] {
			bits[i/8] |= 1 << (i % 8)
		}
	}
	return bits
}

// addBacklogs appends the backlogs of its stream's groups to the head of a part with entries.
func (r *importRun) addBacklogs(p *importPart) {
	if !r.hasUndo || !p.hasEntries() {
		return
	}
	var backlogs []byte
	for _, g := range r.input.groups[p.object()] {
		longer := appendBytes(appendBytes(backlogs, g.name), g.backlog(p))
		if len(longer)+len(p.elements) > maxElementBytes {
			break // the request would be too large; the report has the entry as hidden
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
	p.head = appendBytes(head, backlogs)
	p.mark = markBacklog
}
