package export

import (
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// uniqueName describes either the unique name of a job, or a kept name: a unique name that stays
// taken for a time, even after its job has ended (keyspace.KeptName). The name is valid UTF-8, and
// is never encoded in base64.
type uniqueName struct {
	name  string
	keeps bool // the name stays taken while its job is reserved
	done  bool // the name is a kept name whose job was acknowledged
}

var keptNames = &list{"kept", (*lineWriter).writeKept}

func (e element) isUnique() bool { return e.unique.name != "" }

// StackCounts counts the unique names and the limits of stacks. An export includes both only if
// Filter.Details is set.
type StackCounts struct {
	UniqueNames int // unique jobs and kept names
	Limits      int // stacks that have a limit
}

// CountInStacks counts the unique names and the limits of the stacks that f selects. It visits each
// stack once, and none of its items, so it is cheap enough to run before the export, for the header
// of an HTTP response.
func (m Moment) CountInStacks(f Filter) (counts StackCounts) {
	if f.Type != "" && f.Type != "stack" {
		return counts
	}
	var data keyspace.Editor
	data.Replace(m.Data, false)
	data.Now = m.LogTime
	for database := range operation.Databases {
		if f.Database != nil && *f.Database != database {
			continue
		}
		data.Select(database)
		for o := range data.From(keyspace.Stack, max(f.Prefix, f.Name)) {
			if !f.selects(o.Name) {
				break
			}
			if data.Expired(o.Expires) {
				continue
			}
			counts.UniqueNames += data.UniqueNames(o.List)
			if o.List.Limited() {
				counts.Limits++
			}
		}
	}
	return counts
}

// nameOf returns the unique name of j, or the zero value if Filter.Details is not set.
func (x *exporter) nameOf(j keyspace.Job) uniqueName {
	if !x.details {
		return uniqueName{}
	}
	return uniqueName{name: j.Unique, keeps: j.Keeps}
}

func (x *exporter) writeKeptNames(o *keyspace.Object) {
	x.beginList(keptNames)
	for name, kept := range x.data.KeptNames(o.List) {
		e := element{
			unique:     uniqueName{name: name, done: kept.Done},
			deliveries: kept.Deliveries,
			delayMs:    min(kept.Until-x.data.Now, maxNumber),
			at:         x.wallTime(int64(min(kept.Until, maxNumber))),
		}
		if !x.add(e) {
			return
		}
	}
	if len(x.elements) > 0 {
		x.writeListLine()
	}
}

func (w *lineWriter) writeUnique(e *element) {
	if !e.isUnique() {
		w.raw("null")
		return
	}
	w.beginName(e)
	if e.unique.keeps {
		w.raw(`,"keep":true`)
	}
	w.raw("}")
}

func (w *lineWriter) writeKept(e *element) {
	w.beginName(e)
	w.writeUnlessZero("ttl_ms", e.delayMs)
	w.writeTime("expires_at", e.at)
	if e.unique.done {
		w.raw(`,"done":true`)
	}
	w.writeUnlessZero("deliveries", e.deliveries)
	w.raw("}")
}

func (w *lineWriter) beginName(e *element) {
	w.raw(`{"name":"`)
	w.writeEscaped(e.unique.name)
	w.raw(`"`)
}
