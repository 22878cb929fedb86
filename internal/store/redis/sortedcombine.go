package redis

import (
	"math"
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// CombineScored stores the union or the intersection of sorted sets and plain sets as the sorted
// set To, and replaces any object with that name. A member of a plain set has the score 1.
// Reply.Size is the size of the result.
type CombineScored struct {
	NoFields
	To        string
	From      [][]byte
	Weights   Scores // a factor for each source; empty means that all factors are 1
	Aggregate Aggregate
	Intersect bool
}

// Aggregate selects how a member's scores from several sources are combined.
type Aggregate uint8

// The values of Aggregate.
const (
	Sum Aggregate = iota
	Minimum
	Maximum
)

// Record encodes or decodes the operation's arguments.
func (c *CombineScored) Record(r *codec.Record) {
	r.String(&c.To)
	r.Values(&c.From)
	r.Bytes((*[]byte)(&c.Weights))
	r.Byte((*byte)(&c.Aggregate))
	r.Bool(&c.Intersect)
}

// Names returns the names that the operation touches.
func (c *CombineScored) Names() []string { return append(NamesOf(c.From), c.To) }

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

// WeightedSource is one input of CombineScored, with the factor for its scores.
type WeightedSource struct {
	*keyspace.Dict
	weight float64
}

// Score returns a member's score multiplied by the weight. value is the member's encoded score, or
// "" in a plain set, where the score is 1.
func (s WeightedSource) Score(value string) float64 {
	if value == "" {
		return s.weight
	}
	return float64(s.weight * DecodeScore(value)) // float64() prevents a fused multiply-add
}

// SourcesOf looks up the named sorted sets or plain sets, and returns each with the weight 1.
func SourcesOf(x *Execution, names [][]byte) (all []WeightedSource, _ execution.Code) {
	for i, name := range NamesOf(names) {
		o, of := LookUp(x, name), keyspace.SortedSet
		if o.Type == keyspace.Set {
			of = keyspace.Set
		}
		d, code := DictToSearch(x, of, name)
		if code != execution.OK {
			return nil, code
		} else if !x.ChargeBytes(execution.Copied, o.CopyBytes) ||
			!x.ChargeBytes(execution.Temporary, i*sourceBytes) {
			return nil, execution.TooCostly // the lookup has copied a packed object, which is charged
		}
		all = append(all, WeightedSource{&d, 1})
	}
	return all, execution.OK
}

// SortBySize sorts sources by their number of members, smallest first.
func SortBySize(sources []WeightedSource) {
	slices.SortStableFunc(sources, func(a, b WeightedSource) int { return a.Len() - b.Len() })
}

// ScoredResult receives the members of a union or an intersection.
type ScoredResult interface {
	// Admit charges for adding a member, and reports whether the command may go on.
	Admit(member string) bool
	Add(member string, score float64)
}

// storedResult is a ScoredResult that becomes a sorted set.
type storedResult struct {
	x *Execution
	d *keyspace.Dict
}

func (r storedResult) Admit(member string) bool { return ChargeStore(r.x, r.d, len(member)) }

func (r storedResult) Add(member string, score float64) { r.d.Set(member, StoredScore(score)) }

// Combine adds the weighted union or intersection of sources to the result to. It processes the
// sources from the smallest to the largest, as Redis does, because a floating-point sum depends on
// the order.
func (c *CombineScored) Combine(
	x *Execution, sources []WeightedSource, to ScoredResult,
) execution.Code {
	for i := range len(c.Weights) / keyspace.ScoreBytes {
		sources[i].weight = c.Weights.At(i)
	}
	SortBySize(sources)
	if c.Intersect {
		return c.Aggregate.intersect(x, to, sources)
	}
	return c.Aggregate.unite(x, to, sources)
}

func combineScored(x *Execution, _ *statemachine.Context, c CombineScored) Reply {
	result, code := DictToReplace(x, keyspace.SortedSet, c.To)
	if len(c.From) == 0 || c.Aggregate > Maximum || len(c.Weights) > 0 && !c.Weights.has(len(c.From)) {
		return Reply{Code: execution.BadRequest}
	} else if code != execution.OK {
		return Reply{Code: code}
	}
	sources, code := SourcesOf(x, c.From)
	if code == execution.OK {
		code = c.Combine(x, sources, storedResult{x, &result})
	}
	if code == execution.OK && (result.Len() > 0 || LookUp(x, c.To).Type != 0) {
		result.Save()
		x.Offer(c.To, result.Len())
		return Reply{Size: uint64(result.Len())}
	}
	return Reply{Code: code}
}

// unite computes the union of the sources. It aggregates all scores first, so that each member is
// added to the result only once.
func (a Aggregate) unite(
	x *Execution, result ScoredResult, sources []WeightedSource,
) execution.Code {
	legacy, touched := !x.Rules.StepPrices, totalLen(sources)/2
	if legacy {
		touched = unionChargeV5(sources)
	}
	if !x.ChargeWork(execution.Members, touched) {
		return execution.TooManyMembers
	}
	var members []string
	var totals []float64
	indexes := map[string]int{}
	for _, s := range sources {
		for member, value := range s.From(0) {
			score := zeroIfNaN(s.Score(value))
			i, found := indexes[member]
			switch {
			case !found && !legacy && !x.ChargeWork(execution.Members, 1):
				return execution.TooManyMembers
			case (!found || legacy) && !result.Admit(member), !x.ChargeWork(execution.Cost, 0):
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
	paid := x.Cost // result.Add charges for work that is already paid, so restore the cost afterwards
	for i, member := range members {
		result.Add(member, totals[i])
	}
	x.Cost = paid
	return execution.OK
}

func (a Aggregate) intersect(
	x *Execution, result ScoredResult, sources []WeightedSource,
) execution.Code {
	if !x.ChargeWork(execution.Members, sortedTrees*sources[0].Len()) {
		return execution.TooManyMembers
	}
members:
	for member, value := range sources[0].From(0) {
		total := zeroIfNaN(sources[0].Score(value))
		for _, s := range sources[1:] {
			if !x.ChargeWork(execution.Members, 1) {
				return execution.TooManyMembers
			} else if !x.ChargeWork(execution.Cost, len(member)) {
				return execution.TooCostly
			}
			other, found := s.Get(member)
			if !found {
				continue members
			}
			total = a.of(total, s.Score(other))
		}
		if !result.Admit(member) {
			return execution.TooCostly
		}
		result.Add(member, total)
	}
	return execution.OK
}
