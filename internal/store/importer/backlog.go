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

// XREADGROUP never delivers an entry that is added at or below a consumer group's position, and
// moving the position back would run later jobs again. So the import makes such an entry pending,
// unless the group in the input had already finished it.
//
// This must be decided by the batch that adds the entry: afterwards, the entry looks like one that
// the existing group has acknowledged. But the input's groups arrive in later parts. A part with
// entries therefore carries a backlog for each of the input's groups: a bitmap with one bit for
// each entry, which is set if the group had not finished the entry.

const (
	// maxBacklogBits bounds the total number of bits in the backlog bitmaps of a batch. Each bit can
	// make one stream entry pending, so this also bounds the entries that the bitmaps make pending.
	maxBacklogBits = 1 << 16
	// maxGroupVisits bounds how many times a batch examines an existing consumer group for which it
	// carries no backlog bitmap. Such a visit changes no data: it only counts entries for the Report.
	maxGroupVisits = 1 << 14
	groupVisitCost = 256

	// importConsumer is the consumer that owns the stream entries which storeBacklogs makes pending.
	// If such an entry was also pending in the input, storeGroup later reassigns it to the consumer
	// that owned it there.
	importConsumer = "drystone-import"
	// restoredIdleMs is the initial idle time of an entry that storeBacklogs makes pending. It is a
	// year, which exceeds the minimum idle time that workers pass to a claim, so they can claim the
	// entry at once.
	restoredIdleMs = 365 * 24 * 3_600_000
)

// backlogs yields the name and the bitmap of each consumer group in a part that has backlogMark.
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

// newEntry is an entry of a part that the existing stream does not have yet.
type newEntry struct {
	id    string
	index int // the entry's index among the part's elements
}

// newEntries returns the part's entries that the stream d does not have yet, sorted by ID.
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

// passedBy returns the entries at or below the position of consumer group g. entries must be sorted
// by ID.
func passedBy(g *keyspace.Group, entries []newEntry) []newEntry {
	return entries[:sort.Search(len(entries), func(i int) bool { return entries[i].id > g.LastID })]
}

// groupBacklog has the IDs of the new entries that must become pending in one consumer group.
type groupBacklog struct {
	group string
	ids   []string
}

// checkGroups finds the new stream entries in p that an existing consumer group would never
// deliver, because they lie at or below its position. It counts them in the report, and returns the
// entries that must become pending. To make them pending, store the part, and then pass the result
// to storeBacklogs.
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

// storeBacklogs makes the entries in backlogs pending for importConsumer, unless they are pending
// already.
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
		// Mark importConsumer as active now, because workers delete idle consumers together with their
		// pending entries.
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

// isUnclaimed reports whether storeBacklogs made the entry pending, and no worker has claimed it
// since.
func isUnclaimed(p keyspace.Pending, r *rules.Rules) bool {
	return r.ImportBacklogs && p.Consumer == importConsumer && p.Deliveries == 0
}
