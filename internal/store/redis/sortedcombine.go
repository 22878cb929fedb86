package redis

import (
	"math"
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// CombineScored stores the union or the intersection of sorted sets and sets as a sorted set, in
// place of whatever has its name. A member of a set has the score 1. Reply.Size is the new size.
type CombineScored struct {
	noFields
	To        string
	From      [][]byte
	Weights   Scores // a factor for each source, or none
	Aggregate Aggregate
	Intersect bool
}

// Aggregate is how two scores of a member become one.
type Aggregate uint8

// The aggregates.
const (
	Sum Aggregate = iota
	Minimum
	Maximum
)

// Record is its encoding.
func (c *CombineScored) Record(r *codec.Record) {
	r.String(&c.To)
	r.Values(&c.From)
	r.Bytes((*[]byte)(&c.Weights))
	r.Byte((*byte)(&c.Aggregate))
	r.Bool(&c.Intersect)
}

// Names returns the names that it touches.
func (c *CombineScored) Names() []string { return append(namesOf(c.From), c.To) }

// of combines a total with another score, which may be NaN.
func (a Aggregate) of(total, score float64) float64 {
	switch {
	case a == Sum:
		return zeroIfNaN(total + score)
	case a == Minimum && score < total, a == Maximum && score > total:
		return score
	}
	return total
}

func zeroIfNaN(score float64) float64 {
	if math.IsNaN(score) {
		return 0
	}
	return score
}

// weighted is a source of CombineScored.
type weighted struct {
	*keyspace.Dict
	weight float64
}

// score returns the weighted score of a member with a value.
func (s weighted) score(value string) float64 {
	if value == "" {
		return s.weight
	}
	return float64(s.weight * DecodeScore(value)) // the conversion rounds; see score.go
}

// sources returns the sources, the smallest first. Redis adds in that order, and sums depend on it.
func (c *CombineScored) sources(x *Execution) (all []weighted, _ execution.Code) {
	for i, name := range c.Names()[:len(c.From)] {
		o, of := lookUp(x, name), keyspace.SortedSet
		if o.Type == keyspace.Set {
			of = keyspace.Set
		}
		d, code := dictToSearch(x, of, name)
		if code != execution.OK {
			return nil, code
		} else if !x.MayCopy(o.CopyBytes) || !x.HasMemory(i*sourceBytes) {
			return nil, execution.TooCostly // d has a copy of a packed object
		}
		if all = append(all, weighted{&d, 1}); len(c.Weights) > 0 {
			all[i].weight = c.Weights.At(i)
		}
	}
	slices.SortStableFunc(all, func(a, b weighted) int { return a.Len() - b.Len() })
	return all, execution.OK
}

func combineScored(x *Execution, _ *statemachine.Context, c CombineScored) Reply {
	result, code := dictToReplace(x, keyspace.SortedSet, c.To)
	if len(c.From) == 0 || c.Aggregate > Maximum || len(c.Weights) > 0 && !c.Weights.has(len(c.From)) {
		return Reply{Code: execution.BadRequest}
	} else if code != execution.OK {
		return Reply{Code: code}
	}
	sources, code := c.sources(x)
	if code == execution.OK && c.Intersect {
		code = c.Aggregate.intersect(x, &result, sources)
	} else if code == execution.OK {
		code = c.Aggregate.unite(x, &result, sources)
	}
	if code == execution.OK && (result.Len() > 0 || lookUp(x, c.To).Type != 0) {
		result.Save()
		x.Offer(c.To, result.Len())
		return Reply{Size: uint64(result.Len())}
	}
	return Reply{Code: code}
}

// unite sums the scores first, so that each member enters the result only once.
func (a Aggregate) unite(x *Execution, result *keyspace.Dict, sources []weighted) execution.Code {
	legacy, touched := x.Version < api.RefusalsSince, totalLen(sources)/2
	if legacy {
		touched = touches(result) * min(totalLen(sources), MaxMembers+1)
	}
	if !x.MayTouch(touched) {
		return execution.TooManyMembers
	}
	var members []string
	var totals []float64
	indexes := map[string]int{}
	for _, s := range sources {
		for member, value := range s.From(0) {
			score := zeroIfNaN(s.score(value))
			i, found := indexes[member]
			switch {
			case !found && !legacy && !x.MayTouch(1):
				return execution.TooManyMembers
			case (!found || legacy) && !mayStore(x, result, len(member)), !x.Spend(0):
				return execution.TooCostly
			case found:
				totals[i] = a.of(totals[i], score)
			default:
				indexes[member] = len(members)
				members, totals = append(members, member), append(totals, score)
			}
			x.Cost += keyspace.TouchCost + len(member) + keyspace.ScoreBytes
		}
	}
	paid := x.Cost // it includes what Set adds
	for i, member := range members {
		result.Set(member, storedScore(totals[i]))
	}
	x.Cost = paid
	return execution.OK
}

func (a Aggregate) intersect(
	x *Execution, result *keyspace.Dict, sources []weighted,
) execution.Code {
	if !x.MayTouch(touches(result) * sources[0].Len()) {
		return execution.TooManyMembers
	}
members:
	for member, value := range sources[0].From(0) {
		total := zeroIfNaN(sources[0].score(value))
		for _, s := range sources[1:] {
			if !x.MayTouch(1) {
				return execution.TooManyMembers
			} else if !x.Spend(len(member)) {
				return execution.TooCostly
			}
			other, found := s.Get(member)
			if !found {
				continue members
			}
			total = a.of(total, s.score(other))
		}
		if !mayStore(x, result, len(member)) {
			return execution.TooCostly
		}
		result.Set(member, storedScore(total))
	}
	return execution.OK
}
