package importer

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// The lists of a Report are bounded, because the records of imports do not count towards the quota.
// A row counts its names and reportRowBytes.
const maxGroupRowsBytes, maxStackRowsBytes, reportRowBytes = 2048, 1024, 12

// Report has the effects of an import on workers that an operator would not expect. A check reports
// on its own batch. From api.UndoSince on, a write reports on all batches so far: the report is
// stored with the progress, so that it outlasts a lost reply and an interrupted run.
type Report struct {
	Groups      []GroupRow  `json:"groups,omitempty"`
	OtherGroups EntryCounts `json:"other_groups"` // the sums of the groups that did not fit
	// Incomplete is set if a batch had more than maxGroupVisits groups to examine.
	Incomplete bool `json:"incomplete"`

	// Unpaused has the stacks that end up without a pause, although the input or the replaced stack
	// had one.
	Unpaused      []ObjectName `json:"unpaused,omitempty"`
	OtherUnpaused uint64       `json:"other_unpaused"`

	// Unlimited has the replaced stacks that had a limit, and have none in the input.
	Unlimited      []ObjectName `json:"unlimited,omitempty"`
	OtherUnlimited uint64       `json:"other_unlimited,omitempty"`

	visits int // of groups, in this batch
}

// Record is its encoding.
func (t *Report) Record(r *codec.Record) {
	codec.List(r, &t.Groups)
	t.OtherGroups.Record(r)
	r.Bool(&t.Incomplete)
	codec.List(r, &t.Unpaused)
	r.Uvarint(&t.OtherUnpaused)
	r.Extension(func() bool { return len(t.Unlimited) > 0 }, func() {
		codec.List(r, &t.Unlimited)
		r.Uvarint(&t.OtherUnlimited)
	})
}

func (t *Report) isSet() bool {
	return len(t.Groups)+len(t.Unpaused)+len(t.Unlimited) > 0 || t.Incomplete
}

// ObjectName identifies an object.
type ObjectName struct {
	Database byte   `json:"db"`
	Name     []byte `json:"name"`
}

// Record is its encoding.
func (o *ObjectName) Record(r *codec.Record) {
	r.Byte(&o.Database)
	r.Bytes(&o.Name)
}

// EntryCounts counts the entries that an import has added at or below the position of a group.
type EntryCounts struct {
	Pending  uint64 `json:"pending"`  // they can be claimed
	Finished uint64 `json:"finished"` // the input's group had acknowledged them
	Hidden   uint64 `json:"hidden"`   // the batch has no backlog for the group
}

// Record is its encoding.
func (c *EntryCounts) Record(r *codec.Record) {
	r.Uvarint(&c.Pending)
	r.Uvarint(&c.Finished)
	r.Uvarint(&c.Hidden)
}

func (c *EntryCounts) add(more EntryCounts) {
	c.Pending += more.Pending
	c.Finished += more.Finished
	c.Hidden += more.Hidden
}

// GroupRow has the counts of one consumer group.
type GroupRow struct {
	ObjectName
	Group []byte `json:"group"`
	EntryCounts
}

// Record is its encoding.
func (g *GroupRow) Record(r *codec.Record) {
	g.ObjectName.Record(r)
	r.Bytes(&g.Group)
	g.EntryCounts.Record(r)
}

// addEntries adds to the counts of a group of the part's stream.
func (t *Report) addEntries(p *part, group string, counts EntryCounts) {
	if counts == (EntryCounts{}) {
		return
	}
	size := reportRowBytes + len(p.name) + len(group)
	for i := range t.Groups {
		g := &t.Groups[i]
		if g.Database == p.database && string(g.Group) == group && string(g.Name) == string(p.name) {
			g.add(counts)
			return
		}
		size += reportRowBytes + len(g.Name) + len(g.Group)
	}
	if size > maxGroupRowsBytes {
		t.OtherGroups.add(counts)
		return
	}
	t.Groups = append(t.Groups, GroupRow{ObjectName{p.database, p.name}, []byte(group), counts})
}

// checkStack records the stack of a first part if the import leaves it without its pause or limit.
func (t *Report) checkStack(p *part, o *keyspace.Object, outcome Outcome) {
	if p.continues || p.of != keyspace.Stack || o.Type != keyspace.Stack {
		return
	}
	isIgnored := outcome == Merged && p.mark == pausedMark && !o.List.Paused()
	isEnded := outcome == Replaced && p.mark != pausedMark && o.List.Paused()
	if isIgnored || isEnded {
		addStackRow(&t.Unpaused, &t.OtherUnpaused, p)
	}
	if outcome == Replaced && !p.hasLimit() && o.List.Limited() {
		addStackRow(&t.Unlimited, &t.OtherUnlimited, p)
	}
}

// addStackRow adds the stack of a part to a list, or counts it in others if the list is full.
func addStackRow(list *[]ObjectName, others *uint64, p *part) {
	size := reportRowBytes + len(p.name)
	for _, stack := range *list {
		size += reportRowBytes + len(stack.Name)
	}
	if size > maxStackRowsBytes {
		*others++
		return
	}
	*list = append(*list, ObjectName{p.database, p.name})
}

// storedProgress is a Result as keyspace.ImportRecord.Progress has it.
type storedProgress struct{ *Result }

// Record is its encoding.
func (s storedProgress) Record(r *codec.Record) {
	s.Progress.Record(r)
	r.Optional(s.report.isSet, func() { s.report.Record(r) })
}
