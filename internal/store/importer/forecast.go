package importer

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Forecast is the result of comparing all parts of a batch with the existing data, including the
// parts that are already applied. A check returns a Forecast. From api.ImportDiffsSince on, so does
// a write in the mode Merge.
type Forecast struct {
	Version uint64 // the cluster version
	// Differs is set in the mode Merge, and has one byte for each part: 1 if the import would keep an
	// existing value that differs from the part's, and otherwise 0.
	Differs []byte
	// AddedBytes and FreedBytes estimate how the batch changes the size that counts towards the quota.
	// They are set only with the action Finish.
	AddedBytes, FreedBytes uint64
}

// Record encodes or decodes the forecast.
func (f *Forecast) Record(r *codec.Record) {
	r.Uvarint(&f.Version)
	r.Bytes(&f.Differs)
	r.Uvarint(&f.AddedBytes)
	r.Uvarint(&f.FreedBytes)
}

func (b *Batch) forecast(x *execution.Execution, ctx *statemachine.Context) *Forecast {
	f := &Forecast{Version: ctx.Version}
	if b.Mode == Merge {
		for p := range b.parts {
			hasContent := p.count > 0 || p.mark == groupMark || p.hasLimit()
			f.Differs = codec.AppendBool(f.Differs, hasContent && p.differs(x))
		}
	}
	if b.Action == Finish {
		f.AddedBytes, f.FreedBytes = b.estimate(x, ctx.Version)
	}
	return f
}

// differs reports whether the existing object of the part's name disagrees with the part: in its
// type, its value, its limit, a consumer group, or the value of a member.
func (p *part) differs(x *execution.Execution) bool {
	x.Select(int(p.database))
	switch o := x.Find(string(p.name)); {
	case o.Type != p.of:
		return o.Type != 0
	case p.isString():
		return !bytes.Equal(o.Value, p.value())
	case p.hasLimit():
		existing := x.Limit(o.List)
		return existing.IsSet() && existing != p.limit()
	case p.mark == groupMark:
		return p.groupDiffers(x.Dict(p.of, o.Name), x.Rules)
	case p.of.IsDict():
		d := x.Dict(p.of, o.Name)
		for member, value := range p.elements {
			if kept, found := d.Get(string(member)); found && kept != string(value) {
				return true
			}
		}
	}
	return false
}

// estimate returns how many bytes the batch would add and free. To measure the added bytes, it
// writes the batch's new elements into an empty keyspace.
func (b *Batch) estimate(x *execution.Execution, version uint64) (added, freed uint64) {
	scratch, ctx := &execution.Execution{}, &statemachine.Context{Op: 1, Version: version}
	scratch.Replace(keyspace.New(), false)
	scratch.Begin(ctx)
	for p := range b.parts {
		x.Select(int(p.database))
		o := x.Find(string(p.name))
		switch outcome := b.Mode.outcome(&p, &o); {
		case outcome >= Skipped:
			continue
		case outcome == Replaced && !p.continues:
			freed += o.Bytes
		case outcome == Merged && p.of.IsDict():
			p.dropExisting(x.Dict(p.of, o.Name))
		case outcome == Merged:
			p.dropDuplicates(x, keyspace.NoOwnJobs, &Report{})
		}
		scratch.Select(int(p.database))
		if o = scratch.Find(o.Name); o.Type == 0 || o.Type == p.of && !p.isString() {
			p.store(scratch, ctx, &o, false, p.ttlMs)
		}
	}
	return scratch.BytesAt(version), freed
}

// dropExisting removes from the part the elements that the existing object d already has.
func (p *part) dropExisting(d keyspace.Dict) {
	has := func(member, _ []byte) bool { return d.Has(string(member)) }
	if h, _ := p.streamHead(); p.mark == groupMark {
		g, _ := d.Group(h.group)
		has = func(id, value []byte) bool { return groupHas(g, id, value) }
	}
	var missing []byte
	for member, value := range p.elements {
		if !has(member, value) {
			missing = codec.AppendBytes(codec.AppendBytes(missing, member), value)
		}
	}
	p.encoded = missing
}
