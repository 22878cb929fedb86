package redis

import (
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// SetOperator selects how CombineSets combines its sets.
type SetOperator uint8

// The values of SetOperator. The comments give the order of the members in the result. For a union
// or a difference of very large sets (see SetFilter.mustMerge), mergeSets determines the order
// instead.
const (
	SetUnion        SetOperator = iota // the first set's members, then the second's, and so on
	SetIntersection                    // the order of the smallest set (the first one, in a tie)
	SetDifference                      // the order of the first set
)

// MaxCombinedSets limits the number of sets in a CombineSets, because the operation holds a copy of
// each packed set in memory.
const MaxCombinedSets = 4096

// CombineSets asks for the union, the intersection or the difference of sets.
type CombineSets struct {
	NoFields
	Sets     [][]byte
	Operator SetOperator
}

// Record encodes or decodes the operation's arguments.
func (c *CombineSets) Record(r *codec.Record) {
	r.Values(&c.Sets)
	r.Byte((*byte)(&c.Operator))
}

// Names returns the names that the operation touches.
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

// StoreSets stores the result of a CombineSets under the name To, and replaces any object with that
// name. Reply.Size is the number of members in the result.
type StoreSets struct {
	To string
	CombineSets
}

// Record encodes or decodes the operation's arguments.
func (c *StoreSets) Record(r *codec.Record) {
	r.String(&c.To)
	c.CombineSets.Record(r)
}

// Names returns the names that the operation touches.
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

// each calls emit for each member of the result, until emit returns a code other than OK.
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

// SetFilter tests members against other sets. A member passes if it is not in Seen, and is in none
// of the sets in Searched. If InAll is set, it must instead be in all sets in Searched.
type SetFilter struct {
	X        *Execution
	Seen     map[string]bool  // the members of excluded sets, merged for a single lookup
	Searched []*keyspace.Dict // the sets that are searched for each member
	InAll    bool
	Code     execution.Code // the first error
}

// MaxSeenMembers limits the size of SetFilter.Seen, and so the memory of the filter.
const MaxSeenMembers = 1 << 18

// mustMerge reports whether the sets have too many members for f.Seen, so that the caller must use
// f.merge instead. It returns false in log entries from before Rules.StepPrices. Those entries
// search each set that does not fit into f.Seen, and pay for the searches.
func (f *SetFilter) mustMerge(sets []*keyspace.Dict) bool {
	return totalLen(sets) > MaxSeenMembers && (f.X.Rules.StepPrices || f.X.Stream != nil)
}

func totalLen[S interface{ Len() int }](sets []S) (members int) {
	for _, s := range sets {
		members += s.Len()
	}
	return members
}

// merge walks the sets side by side, and emits each distinct member that passes the filter. If
// onlyFirst is true, it emits only the members that are in sets[0] and in no other of the sets.
func (f *SetFilter) merge(
	sets []*keyspace.Dict, onlyFirst bool, emit func(string) execution.Code,
) execution.Code {
	if !f.X.ChargeWork(execution.Members, totalLen(sets)) {
		return execution.TooManyMembers
	}
	for _, d := range sets { // charge for each set's first member, which the merge hashes at the start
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

// Pass emits the members of d that pass the filter. If exclude is true, it then adds d to the
// filter, so that no member of d passes again.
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
	const passes = 4 // hashing, copying and comparing read the member about this often
	switch {
	case f.Code != execution.OK:
	case !f.X.ChargeWork(execution.Members, 1):
		f.Code = execution.TooManyMembers
	case !f.X.ChargeWork(execution.Cost, passes*len(member)):
		f.Code = execution.TooCostly
	}
	return f.Code == execution.OK
}
