package redis

import (
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// SetOperator is how CombineSets combines its sets.
type SetOperator uint8

// The operators, with the order of their results unless SetFilter.merge is used.
const (
	SetUnion        SetOperator = iota // one set after the other
	SetIntersection                    // that of the first smallest set
	SetDifference                      // that of the first set
)

// MaxCombinedSets bounds the names in a CombineSets, which holds a copy of each packed set.
const MaxCombinedSets = 4096

// CombineSets asks for the union, the intersection or the difference of sets.
type CombineSets struct {
	NoFields
	Sets     [][]byte
	Operator SetOperator
}

// Record is its encoding.
func (c *CombineSets) Record(r *codec.Record) {
	r.Values(&c.Sets)
	r.Byte((*byte)(&c.Operator))
}

// Names returns the names that it touches.
func (c *CombineSets) Names() []string { return NamesOf(c.Sets) }

func combineSets(x *Execution, _ *statemachine.Context, q CombineSets) (r Reply) {
	code := q.each(x, func(member string) execution.Code {
		if !x.Emit(&r, member) {
			return execution.ResultsTooLarge
		}
		return execution.OK
	})
	if code != execution.OK {
		return Reply{Code: code}
	}
	return r
}

// StoreSets puts the result of a CombineSets in the place of whatever has a name. Reply.Size is the
// number of its members.
type StoreSets struct {
	To string
	CombineSets
}

// Record is its encoding.
func (c *StoreSets) Record(r *codec.Record) {
	r.String(&c.To)
	c.CombineSets.Record(r)
}

// Names returns the names that it touches.
func (c *StoreSets) Names() []string { return append(NamesOf(c.Sets), c.To) }

func storeSets(x *Execution, _ *statemachine.Context, c StoreSets) Reply {
	d, code := DictToReplace(x, keyspace.Set, c.To)
	if code != execution.OK {
		return Reply{Code: code}
	}
	code = c.each(x, func(member string) execution.Code {
		if !ChargeStore(x, &d, len(member)) {
			return execution.TooCostly
		}
		d.Set(member, "")
		return execution.OK
	})
	if code != execution.OK {
		return Reply{Code: code}
	}
	if d.Len() > 0 || LookUp(x, c.To).Type != 0 {
		d.Save()
	}
	return Reply{Size: uint64(d.Len())}
}

// each passes the members of the result to emit, until that returns an error.
func (c *CombineSets) each(x *Execution, emit func(member string) execution.Code) execution.Code {
	if len(c.Sets) == 0 || len(c.Sets) > MaxCombinedSets || c.Operator > SetDifference {
		return execution.BadRequest
	} else if !x.ChargeWork(execution.Members, len(c.Sets)) {
		return execution.TooManyMembers
	} else if !x.ChargeWork(execution.Steps, len(c.Sets)*SourceSteps) {
		return execution.TooCostly
	}
	sets := make([]*keyspace.Dict, len(c.Sets))
	for i, name := range c.Sets {
		d, code := dict(x, keyspace.Set, string(name))
		if sets[i] = &d; code != execution.OK {
			return code
		}
	}
	f := SetFilter{X: x, Seen: map[string]bool{}}
	switch c.Operator {
	case SetUnion:
		if f.mustMerge(sets[:len(sets)-1]) {
			return f.merge(sets, false, emit)
		}
		for i, d := range sets {
			f.Pass(d, i < len(sets)-1, emit)
		}
	case SetIntersection:
		slices.SortStableFunc(sets, func(a, b *keyspace.Dict) int { return a.Len() - b.Len() })
		f.Searched, f.InAll = sets[1:], true
		f.Pass(sets[0], false, emit)
	case SetDifference:
		var smaller, larger []*keyspace.Dict
		for _, d := range sets[1:] {
			if d.Len() < sets[0].Len() {
				smaller = append(smaller, d)
			} else {
				larger = append(larger, d)
			}
		}
		if f.mustMerge(smaller) {
			f.Searched = larger
			return f.merge(slices.Concat(sets[:1], smaller), true, emit)
		}
		for _, d := range smaller {
			f.Pass(d, true, func(string) execution.Code { return execution.OK })
		}
		f.Searched = append(f.Searched, larger...)
		f.Pass(sets[0], false, emit)
	}
	return f.Code
}

// SetFilter passes the members that are in none of some sets, or in all of them.
type SetFilter struct {
	X        *Execution
	Seen     map[string]bool  // the members of some sets, which spares a search in each
	Searched []*keyspace.Dict // the other sets
	InAll    bool
	Code     execution.Code // the first error
}

// MaxSeenMembers bounds the memory of a SetFilter.
const MaxSeenMembers = 1 << 18

// mustMerge reports whether some sets are too large for f.seen. Entries of earlier versions search
// each of the remaining sets instead, and pay for that.
func (f *SetFilter) mustMerge(sets []*keyspace.Dict) bool {
	return totalLen(sets) > MaxSeenMembers && (f.X.Rules.StepPrices || f.X.Stream != nil)
}

func totalLen[S interface{ Len() int }](sets []S) (members int) {
	for _, s := range sets {
		members += s.Len()
	}
	return members
}

// merge emits the members of some sets that pass. With onlyFirst, no other set may have them.
func (f *SetFilter) merge(
	sets []*keyspace.Dict, onlyFirst bool, emit func(string) execution.Code,
) execution.Code {
	if !f.X.ChargeWork(execution.Members, totalLen(sets)) {
		return execution.TooManyMembers
	}
	for _, d := range sets { // the merge begins by hashing a member of each
		if d.Len() > 0 {
			if first, _ := d.At(0); !f.maySearch(first) {
				return f.Code
			}
		}
	}
	previous, begun := "", false
	for member, index := range mergeSets(sets) {
		if begun && member == previous || onlyFirst && index > 0 {
			f.maySearch(member)
		} else if f.Passes(member) {
			f.Code = emit(member)
		}
		if previous, begun = member, true; f.Code != execution.OK {
			break
		}
	}
	return f.Code
}

// Pass emits the members of d that pass. With exclude, no member of d passes afterwards.
func (f *SetFilter) Pass(d *keyspace.Dict, exclude bool, emit func(string) execution.Code) {
	remember := exclude && len(f.Seen)+d.Len() <= MaxSeenMembers
	for member := range d.From(0) {
		if f.Passes(member) {
			if f.Code = emit(member); remember {
				f.Seen[member] = true
			}
		}
		if f.Code != execution.OK {
			return
		}
	}
	if exclude && !remember {
		f.Searched = append(f.Searched, d)
	}
}

// Passes reports whether the filter accepts a member.
func (f *SetFilter) Passes(member string) bool {
	if !f.maySearch(member) || f.Seen[member] {
		return false
	}
	for _, d := range f.Searched {
		if !f.maySearch(member) || d.Has(member) != f.InAll {
			return false
		}
	}
	return true
}

func (f *SetFilter) maySearch(member string) bool {
	const passes = 4 // over the member, which is hashed, copied and compared
	switch {
	case f.Code != execution.OK:
	case !f.X.ChargeWork(execution.Members, 1):
		f.Code = execution.TooManyMembers
	case !f.X.ChargeWork(execution.Cost, passes*len(member)):
		f.Code = execution.TooCostly
	}
	return f.Code == execution.OK
}
