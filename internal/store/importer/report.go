package importer

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// The lists of a Report are bounded in bytes, because the stored records of imports do not count
// towards the quota. The size of a row is the length of its names plus reportRowBytes.
const maxGroupRowsBytes, maxStackRowsBytes, reportRowBytes = 2048, 1024, 12

// Report lists the effects of an import on workers that an operator might not expect. The report of
// a check covers only its own batch. From api.UndoSince on, the report of a write covers all
// batches so far. It is stored with the progress, so that it survives a lost reply or an
// interrupted run.
type Report struct {
	Groups      []GroupRow  `json:"groups,omitempty"`
	OtherGroups EntryCounts `json:"other_groups"` // sums of the groups that do not fit in Groups
	// Incomplete is set if a batch had more than maxGroupVisits consumer groups to examine.
	Incomplete bool `json:"incomplete"`

	// Unpaused lists the stacks that are not paused after the import, although they were paused in the
	// input or before they were replaced.
	Unpaused      []ObjectName `json:"unpaused,omitempty"`
	OtherUnpaused uint64       `json:"other_unpaused"`

	// Unlimited has the replaced stacks that had a limit, and have none in the input.
	Unlimited      []ObjectName `json:"unlimited,omitempty"`
	OtherUnlimited uint64       `json:"other_unlimited,omitempty"`

	visits int // the visits to consumer groups in this batch; see maxGroupVisits
}

// Record encodes or decodes the report.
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

// Record encodes or decodes the name.
func (o *ObjectName) Record(r *codec.Record) {
	r.Byte(&o.Database)
	r.Bytes(&o.Name)
}

// EntryCounts counts the entries that an import has added at or below the position of an existing
// consumer group, where XREADGROUP does not deliver them as new.
type EntryCounts struct {
	Pending  uint64 `json:"pending"`  // made pending, so workers can claim them
	Finished uint64 `json:"finished"` // the input's group had acknowledged them
	Hidden   uint64 `json:"hidden"`   // not made pending: the batch has no backlog for the group
}

// Record encodes or decodes the counts.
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

// Record encodes or decodes the row.
func (g *GroupRow) Record(r *codec.Record) {
	g.ObjectName.Record(r)
	r.Bytes(&g.Group)
	g.EntryCounts.Record(r)
}

// addEntries adds counts to the row of a consumer group of p's stream. It creates a missing row, or
// adds the counts to OtherGroups if the list is full.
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

// checkStack adds p's stack to Unpaused or Unlimited, if the import leaves the stack without a
// pause or a limit that it might be expected to have. It looks only at the first part of an object.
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

// storedProgress encodes the parts of a Result that are stored in keyspace.ImportRecord.Progress:
// the Progress and the Report.
type storedProgress struct{ *Result }

// Record encodes or decodes the progress, and the report unless that is empty.
func (s storedProgress) Record(r *codec.Record) {
	s.Progress.Record(r)
	r.Optional(s.report.isSet, func() { s.report.Record(r) })
}
