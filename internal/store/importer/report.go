package importer

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/rules"
)

// The lists of a Report are bounded in bytes, because the report is stored with the import's
// progress, which the quota does not limit. The size of a row is the length of its names plus
// reportRowBytes.
const maxGroupRowsBytes, maxStackRowsBytes, reportRowBytes = 2048, 1024, 12

// maxJobRows and maxJobRowsBytes bound Report.Duplicates, and Report.Twins.
const maxJobRows, maxJobRowsBytes = 10, 2048

// Report lists the effects of an import on workers that an operator might not expect. The report of
// a Check covers only the checked batch. A Write returns a report from cluster version
// api.UndoSince on, and that report covers all batches so far. It is stored with the progress, so
// that it survives a lost reply or an interrupted run.
type Report struct {
	Groups      []GroupRow  `json:"groups,omitempty"`
	OtherGroups EntryCounts `json:"other_groups"` // sums of the groups that do not fit in Groups
	// Incomplete is set if a batch has stopped examining consumer groups at maxGroupVisits. The counts
	// of Hidden entries may then be too low.
	Incomplete bool `json:"incomplete"`

	// Unpaused lists the stacks that unexpectedly are not paused after the import. The import has
	// replaced a paused stack with one that is not paused, or a merge without Rules.MergePauses has
	// ignored the pause in the input.
	Unpaused      []ObjectName `json:"unpaused,omitempty"`
	OtherUnpaused uint64       `json:"other_unpaused"`

	// Unlimited has the replaced stacks that had a limit, and have none in the input.
	Unlimited      []ObjectName `json:"unlimited,omitempty"`
	OtherUnlimited uint64       `json:"other_unlimited,omitempty"`

	// Paused and Limited list the existing stacks to which a merge adds the input's pause or limit.
	Paused       []ObjectName `json:"paused,omitempty"`
	OtherPaused  uint64       `json:"other_paused,omitempty"`
	Limited      []ObjectName `json:"limited,omitempty"`
	OtherLimited uint64       `json:"other_limited,omitempty"`

	// Duplicates lists the unique jobs that a merge leaves out.
	Duplicates      []JobRow `json:"duplicates,omitempty"`
	OtherDuplicates uint64   `json:"other_duplicates,omitempty"`
	// Twins lists the unique jobs that a merge adds although a dead, removed or running job has
	// their name.
	Twins      []JobRow `json:"twins,omitempty"`
	OtherTwins uint64   `json:"other_twins,omitempty"`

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
	r.Optional(t.hasMergeRows, func() {
		codec.List(r, &t.Paused)
		r.Uvarint(&t.OtherPaused)
		codec.List(r, &t.Limited)
		r.Uvarint(&t.OtherLimited)
		codec.List(r, &t.Duplicates)
		r.Uvarint(&t.OtherDuplicates)
		codec.List(r, &t.Twins)
		r.Uvarint(&t.OtherTwins)
	})
}

func (t *Report) isSet() bool {
	return len(t.Groups)+len(t.Unpaused)+len(t.Unlimited) > 0 || t.Incomplete || t.hasMergeRows()
}

func (t *Report) hasMergeRows() bool {
	return len(t.Paused)+len(t.Limited)+len(t.Duplicates)+len(t.Twins) > 0
}

// JobRow identifies a unique job in database 0.
type JobRow struct {
	Stack  []byte `json:"name"`
	Unique []byte `json:"unique"`
}

// Record encodes or decodes the row.
func (j *JobRow) Record(r *codec.Record) {
	r.Bytes(&j.Stack)
	r.Bytes(&j.Unique)
}

// addJobRow adds a job of p's stack to a list, or counts it in others if the list is full.
func addJobRow(list *[]JobRow, others *uint64, p *part, unique string) {
	size := reportRowBytes + len(p.name) + len(unique)
	for _, job := range *list {
		size += reportRowBytes + len(job.Stack) + len(job.Unique)
	}
	if len(*list) == maxJobRows || size > maxJobRowsBytes {
		*others++
		return
	}
	*list = append(*list, JobRow{p.name, []byte(unique)})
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
	Pending  uint64 `json:"pending"`  // entries made pending, so that workers can claim them
	Finished uint64 `json:"finished"` // entries that the exported group had already acknowledged
	// Hidden counts the entries that are never delivered. The batch has no backlog bitmap for the
	// consumer group, so the import cannot tell which of them are unfinished.
	Hidden uint64 `json:"hidden"`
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

// checkStack adds p's stack to the lists of pauses and limits that the import sets, ends or
// ignores. It looks only at the first part of an object.
func (t *Report) checkStack(r *rules.Rules, p *part, o *keyspace.Object, outcome Outcome) {
	if p.continues || p.of != keyspace.Stack || o.Type != keyspace.Stack {
		return
	}
	lacksPause := outcome == Merged && p.mark == pausedMark && !o.List.Paused()
	if r.MergePauses && lacksPause {
		addStackRow(&t.Paused, &t.OtherPaused, p)
	}
	if r.MergePauses && outcome == Merged && p.hasLimit() && !o.List.Limited() {
		addStackRow(&t.Limited, &t.OtherLimited, p)
	}
	isIgnored := lacksPause && !r.MergePauses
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
// the History, the Progress and the Report.
type storedProgress struct{ *Result }

// Record encodes or decodes the progress, and the report unless that is empty.
func (s storedProgress) Record(r *codec.Record) {
	s.History.Record(r)
	s.Progress.Record(r)
	r.Optional(s.report.isSet, func() { s.report.Record(r) })
	r.Tail(&s.stackOp)
}
