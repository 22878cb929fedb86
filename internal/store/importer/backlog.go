package importer

import (
	"slices"
	"sort"
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/rules"
)

// XREADGROUP never delivers an entry that is added at or below a group's position, and moving the
// position back would run later jobs again. So the import makes such an entry pending, unless the
// input's group had finished it. Only the batch that adds an entry can tell it from one that the
// existing group has acknowledged, and the input's groups arrive later. A part with entries
// therefore carries a backlog for each of them: one bit for each entry, set if it is unfinished.

const (
	// maxBacklogBits bounds the backlogs of a batch, and so the pending entries that it creates.
	maxBacklogBits = 1 << 16
	// maxGroupVisits bounds how often a batch examines a group only to report on it.
	maxGroupVisits = 1 << 14
	groupVisitCost = 256

	// importConsumer owns the entries that the input's group had not delivered.
	importConsumer = "drystone-import"
	// restoredIdleMs is a year, which is above the minimum idle time of any worker's claim.
	restoredIdleMs = 365 * 24 * 3_600_000
)

// backlogs yields the name and the bits of each group in a part with backlogMark.
func (p *part) backlogs(yield func(group, bits []byte) bool) {
	h, _ := p.streamHead()
	for d := codec.NewDecoder(h.backlogs); d.Len() > 0 && yield(d.Bytes(), d.Bytes()); {
	}
}

// measureBacklogs returns the number of bits in a part's backlogs, and whether they are valid.
func (p *part) measureBacklogs() (count uint64, valid bool) {
	h, _ := p.streamHead()
	d := codec.NewDecoder(h.backlogs)
	for d.Len() > 0 && count <= maxBacklogBits {
		group, bits := d.Bytes(), d.Bytes()
		if len(group) > keyspace.MaxNameBytes || p.count == 0 || uint64(len(bits)) != (p.count+7)/8 {
			return 0, false
		}
		count += p.count
	}
	return count, d.End() == nil
}

// newEntry is an entry of a part that its stream lacks.
type newEntry struct {
	id    string
	index int // in the part
}

// newEntries returns the entries that a stream lacks, sorted by ID.
func (p *part) newEntries(d *keyspace.Dict) (entries []newEntry) {
	index := 0
	for id := range p.elements {
		if !d.Has(string(id)) {
			entries = append(entries, newEntry{string(id), index})
		}
		index++
	}
	slices.SortStableFunc(entries, func(a, b newEntry) int { return strings.Compare(a.id, b.id) })
	return slices.CompactFunc(entries, func(a, b newEntry) bool { return a.id == b.id })
}

// passedBy returns those of the sorted entries that are at or below a group's position.
func passedBy(g *keyspace.Group, entries []newEntry) []newEntry {
	return entries[:sort.Search(len(entries), func(i int) bool { return entries[i].id > g.LastID })]
}

// groupBacklog has the new entries that must become pending in a group.
type groupBacklog struct {
	group string
	ids   []string
}

// checkGroups records the entries that a part is about to add at or below the position of existing
// groups. The caller must store the part, and then pass the result to storeBacklogs.
func (t *Report) checkGroups(x *execution.Execution, p *part) (backlogs []groupBacklog) {
	if p.of != keyspace.Stream || p.mark == groupMark {
		return nil
	}
	d := x.Dict(p.of, string(p.name))
	if d.GroupCount() == 0 {
		return nil
	}
	entries := p.newEntries(&d)
	if len(entries) == 0 {
		return nil
	}
	counted := map[string]bool{}
	for name, bits := range p.backlogs {
		x.Cost += groupVisitCost
		g, found := d.Group(string(name))
		if !found || counted[g.Name] {
			continue
		}
		counted[g.Name] = true
		passed := passedBy(g, entries)
		var ids []string
		for _, e := range passed {
			if bits[e.index/8]&(1<<(e.index%8)) != 0 {
				ids = append(ids, e.id)
			}
		}
		t.addEntries(p, g.Name,
			EntryCounts{Pending: uint64(len(ids)), Finished: uint64(len(passed) - len(ids))})
		if len(ids) > 0 {
			backlogs = append(backlogs, groupBacklog{g.Name, ids})
		}
	}
	for g := range d.Groups("") {
		if counted[g.Name] {
			continue
		}
		if t.visits == maxGroupVisits {
			t.Incomplete = true
			break
		}
		t.visits++
		x.Cost += groupVisitCost
		t.addEntries(p, g.Name, EntryCounts{Hidden: uint64(len(passedBy(g, entries)))})
	}
	return backlogs
}

// storeBacklogs makes entries of a stream pending, unless they are pending already.
func storeBacklogs(x *execution.Execution, stream string, backlogs []groupBacklog) {
	if len(backlogs) == 0 {
		return
	}
	d := x.Dict(keyspace.Stream, stream)
	restored := keyspace.Pending{Consumer: importConsumer, DeliveredAt: int64(x.Now) - restoredIdleMs}
	for _, b := range backlogs {
		x.Cost += len(b.ids) * elementCost
		if x.Overdrawn(0) {
			break // the store rolls the batch back
		}
		g, _ := d.Group(b.group)
		// The consumer must not look idle: workers delete such consumers, with their pending entries.
		g.SetConsumer(importConsumer, int64(x.Now))
		for _, id := range b.ids {
			if _, found := g.Pending(id); !found {
				g.SetPending(id, restored)
			}
		}
		g.Save()
	}
	d.Save()
}

// isUnclaimed reports whether a pending entry is as storeBacklogs has left it.
func isUnclaimed(p keyspace.Pending, r *rules.Rules) bool {
	return r.ImportBacklogs && p.Consumer == importConsumer && p.Deliveries == 0
}
