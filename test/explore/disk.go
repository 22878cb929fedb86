package explore

import (
	"hash/fnv"
	"slices"

	"github.com/drystone-store/drystone/raft"
)

// durable is what a node still has after a crash. Its slices are never changed.
type durable struct {
	hard     raft.HardState
	snapshot raft.SnapshotMeta
	entries  []raft.Entry // behind the snapshot, without a gap
}

// write makes an Append durable.
func (d *durable) write(a *raft.Append) {
	d.hard = a.Hard
	if a.Snapshot != nil {
		d.snapshot, d.entries = *a.Snapshot, nil
	}
	if len(a.Entries) == 0 {
		return
	}
	keep := max(0, min(len(d.entries), int(a.Entries[0].Index-d.snapshot.LastIncludedIndex)-1))
	d.entries = append(slices.Clip(d.entries[:keep]), a.Entries...)
}

// compact makes a snapshot durable, and drops the entries that it covers.
func (d *durable) compact(meta raft.SnapshotMeta) {
	n := min(len(d.entries), int(meta.LastIncludedIndex-d.snapshot.LastIncludedIndex))
	d.snapshot, d.entries = meta, d.entries[n:]
}

func (d *durable) restored() raft.Restored {
	return raft.Restored{Hard: d.hard, Snapshot: d.snapshot, Entries: slices.Clone(d.entries)}
}

// history is a log, of which each entry is represented by as little as tells it from others.
type history struct {
	base  int // index before the first of slots
	slots []slot
}

type slot struct {
	term    raft.Term
	content uint32
	config  bool
}

func (d *durable) history() history {
	h := history{base: int(d.snapshot.LastIncludedIndex)}
	for i := range d.entries {
		e := &d.entries[i]
		sum := fnv.New32a()
		sum.Write([]byte{byte(e.Kind)})
		sum.Write(e.Data)
		h.slots = append(h.slots, slot{e.Term, sum.Sum32(), e.Kind == raft.EntryConfig})
	}
	return h
}

func (h *history) last() int { return h.base + len(h.slots) }

// at returns the entry at an index, if it is not covered by a snapshot or beyond the end.
func (h *history) at(i int) (slot, bool) {
	if i <= h.base || i > h.last() {
		return slot{}, false
	}
	return h.slots[i-h.base-1], true
}

// holds reports whether the log has an entry, or a snapshot in its place.
func (h *history) holds(i int, e slot) bool {
	have, ok := h.at(i)
	return i <= h.base || ok && have == e
}

// matches checks Log Matching (§5.3): if both logs have an entry of the same term at an index, they
// are equal up to that index.
func (h *history) matches(o *history) bool {
	equal := false
	for i := min(h.last(), o.last()); i > max(h.base, o.base); i-- {
		a, b := h.slots[i-h.base-1], o.slots[i-o.base-1]
		equal = equal || a.term == b.term
		if equal && a != b {
			return false
		}
	}
	return true
}

// extends reports whether h has all entries of o up to an index.
func (h *history) extends(o *history, upto int) bool {
	for i := o.base + 1; i <= min(upto, o.last()); i++ {
		if !h.holds(i, o.slots[i-o.base-1]) {
			return false
		}
	}
	return h.last() >= min(upto, o.last())
}
