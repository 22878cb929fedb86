package redis

import (
	"math"
	"sort"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Interval selects the members of a sorted set that lie between two bounds.
type Interval struct {
	Name     string
	By       Order
	Min, Max Bound
}

// Order selects whether the bounds of an Interval are ranks, scores or members.
type Order uint8

// The values of Order. ByMember assumes that the members are in lexicographic order, as they are if
// all scores are equal.
const (
	ByRank Order = iota
	ByScore
	ByMember
)

// Bound is an end of an Interval.
type Bound struct {
	Rank   int64   // if negative, it counts from the end
	Score  float64 // with ByMember, -Inf and +Inf stand for the bounds "-" and "+"
	Member []byte
	Open   bool // the interval excludes the score or the member itself
}

// Record encodes or decodes the interval.
func (c *Interval) Record(r *codec.Record) {
	r.String(&c.Name)
	r.Byte((*byte)(&c.By))
	for _, b := range [...]*Bound{&c.Min, &c.Max} {
		bits := math.Float64bits(b.Score)
		r.Varint(&b.Rank)
		r.Uvarint(&bits)
		r.Bytes(&b.Member)
		r.Bool(&b.Open)
		b.Score = math.Float64frombits(bits)
	}
}

// Fields declares the one name that the operation touches.
func (c *Interval) Fields() []operation.Field { return onlyName(&c.Name) }

// find returns the sorted set, and the ranks of the interval. With reverse, the bounds of ByRank
// count from the highest member.
func (c *Interval) find(x *Execution, reverse bool) (keyspace.Dict, Ranks, execution.Code) {
	d, code := DictToSearch(x, keyspace.SortedSet, c.Name)
	var s Ranks
	switch {
	case code != execution.OK:
	case c.By > ByMember || math.IsNaN(c.Min.Score) || math.IsNaN(c.Max.Score):
		code = execution.BadRequest
	default:
		s = c.RanksIn(&d, reverse)
	}
	return d, s, code
}

// RanksIn returns the ranks of the members of a sorted set that lie in the interval.
func (c *Interval) RanksIn(d *keyspace.Dict, reverse bool) Ranks {
	if c.By == ByRank {
		offset, count := SpanOf(int64(d.Len()), c.Min.Rank, c.Max.Rank)
		return Ranks{0, d.Len()}.Page(offset, count, reverse)
	}
	return Ranks{c.Min.below(d, c.By, c.Min.Open), c.Max.below(d, c.By, !c.Max.Open)}
}

// below returns how many members of d are below the bound. If orEqual is true, it also counts the
// members that equal the bound.
func (b *Bound) below(d *keyspace.Dict, by Order, orEqual bool) int {
	switch {
	case math.IsInf(b.Score, 1) && (orEqual || by == ByMember):
		return d.Len()
	case by == ByScore && orEqual:
		return d.Rank("", StoredScore(math.Nextafter(b.Score, math.Inf(1))))
	case by == ByScore:
		return d.Rank("", StoredScore(b.Score))
	case b.Score < 0:
		return 0
	}
	return sort.Search(d.Len(), func(rank int) bool {
		member, _ := d.At(rank)
		return member > string(b.Member) || !orEqual && member == string(b.Member)
	})
}

// CountInterval asks for the number of members in an interval (Reply.Size).
type CountInterval struct{ Interval }

func countInterval(x *Execution, _ *statemachine.Context, q CountInterval) Reply {
	_, s, code := q.find(x, false)
	return Reply{Code: code, Size: uint64(s.len())}
}

// ReadInterval asks for members of an interval.
type ReadInterval struct {
	Interval
	Reverse     bool   // from the highest member down
	WithScores  bool   // each member is followed by its score
	Skip, Count uint64 // members to pass over, and to return at most
}

// Record encodes or decodes the operation's arguments.
func (c *ReadInterval) Record(r *codec.Record) {
	c.Interval.Record(r)
	r.Bool(&c.Reverse)
	r.Bool(&c.WithScores)
	r.Uvarint(&c.Skip)
	r.Uvarint(&c.Count)
}

func readInterval(x *Execution, _ *statemachine.Context, q ReadInterval) (r Reply) {
	d, s, code := q.find(x, q.Reverse)
	emit := func(member, score string) bool {
		return x.Emit(&r, member) && (!q.WithScores || x.Emit(&r, score))
	}
	if r.Code = code; !Walk(&d, s.Page(q.Skip, q.Count, q.Reverse), q.Reverse, emit) {
		return Reply{Code: execution.ResultsTooLarge}
	}
	return r
}

// RemoveInterval removes the members of an interval. Reply.Size is their number.
type RemoveInterval struct{ Interval }

func removeInterval(x *Execution, _ *statemachine.Context, c RemoveInterval) Reply {
	d, s, code := c.find(x, false)
	if !keyspace.ValidName(c.Name) {
		return Reply{Code: execution.BadRequest}
	} else if code == execution.OK {
		code = removeRanks(x, &d, s)
	}
	if code != execution.OK || s.len() == 0 {
		return Reply{Code: code}
	}
	d.Save()
	x.Effect.Took = true
	return Reply{Size: uint64(s.len())}
}
