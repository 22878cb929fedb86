package redis

import (
	"math"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

const (
	kindAddScored      execution.Kind = 70
	kindPopScored      execution.Kind = execution.KindPopScored
	kindRemoveInterval execution.Kind = 72
	kindCombineScored  execution.Kind = 73
	kindGetRank        execution.Kind = 74
	kindCountInterval  execution.Kind = 75
	kindReadInterval   execution.Kind = 76
)

var sortedOperations = SinceVersion(api.TypesSince,
	DeclareWrite(kindAddScored, "addScored", addScored, 0),
	declarePopScored(),
	DeclareWrite(kindRemoveInterval, "removeInterval", removeInterval, FreesSpace),
	DeclareWrite(kindCombineScored, "combineScored", combineScored, 0),
	DeclareRead(kindGetRank, "getRank", getRank),
	DeclareRead(kindCountInterval, "countInterval", countInterval),
	DeclareRead(kindReadInterval, "readInterval", readInterval),
)

func declarePopScored() *execution.Operation {
	o := DeclareWait(kindPopScored, "popScored", canPopScored, popScored)
	o.Probe, o.WaitClass = probe(keyspace.SortedSet), keyspace.SortedSet.WaitClass()
	return o
}

// A sorted set is a keyspace.Dict whose values are scores, as EncodeScore returns them. Replies
// have scores in that form too.

// AddScored adds members to a sorted set, or updates their scores. Reply.Size is the number of new
// members.
type AddScored struct {
	Name    string
	Members [][]byte
	Scores  Scores
	Options AddOptions
}

// AddOptions is a set of the options of AddScored.
type AddOptions uint8

// The options of AddScored.
const (
	OnlyNew AddOptions = 1 << iota
	OnlyExisting
	OnlyGreater  // a score may only rise
	OnlyLess     // a score may only fall
	CountChanged // Reply.Size includes the members whose scores have changed
	// Increment adds to the member's score instead of replacing it, and allows only one member.
	// Reply.Values has the sum, unless another option prevents the update. The code is NotANumber for
	// the sum of opposite infinities.
	Increment
)

// Has reports whether every option in all is set.
func (o AddOptions) Has(all AddOptions) bool { return o&all == all }

// Record encodes or decodes the operation's arguments.
func (c *AddScored) Record(r *codec.Record) {
	r.String(&c.Name)
	r.Values(&c.Members)
	r.Bytes((*[]byte)(&c.Scores))
	r.Byte((*byte)(&c.Options))
}

// Fields declares the one name that the operation touches.
func (c *AddScored) Fields() []operation.Field { return onlyName(&c.Name) }

func addScored(x *Execution, ctx *statemachine.Context, c AddScored) (r Reply) {
	d, code := DictToChange(x, keyspace.SortedSet, c.Name)
	o := c.Options
	before := d.Len()
	changed := 0
	switch {
	case !c.Scores.has(len(c.Members)), o.Has(Increment) && len(c.Members) != 1:
		return Reply{Code: execution.BadRequest}
	case code != execution.OK:
		return Reply{Code: code}
	case execution.TooLong(ctx, c.Members...):
		return Reply{Code: execution.TooLarge}
	case !x.ChargeWork(execution.Members, TreeCount(&d)*len(c.Members)):
		return Reply{Code: execution.TooManyMembers}
	case !chargeAdd(x, &d, len(c.Members)):
		return Reply{Code: execution.TooCostly}
	}
	for i := range c.Members {
		member := x.Strings.Of(c.Members[i])
		old, _ := d.Get(member)
		score, allowed := o.apply(old, c.Scores.At(i))
		switch {
		case !allowed:
			continue
		case math.IsNaN(score):
			return Reply{Code: execution.NotANumber}
		case o.Has(Increment):
			r.Values = x.Values.Only([]byte(EncodeScore(score)))
		}
		if value := StoredScore(score); value != old {
			d.Set(member, value)
			changed++
		}
	}
	if changed > 0 {
		d.Save()
		x.Offer(c.Name, d.Len()-before)
	}
	if r.Size = uint64(d.Len() - before); o.Has(CountChanged) {
		r.Size = uint64(changed)
	}
	return r
}

// apply returns a member's new score, and whether the options allow the update. old is the member's
// encoded score, or "" for a new member.
func (o AddOptions) apply(old string, score float64) (_ float64, allowed bool) {
	if old == "" {
		return score, !o.Has(OnlyExisting)
	}
	was := DecodeScore(old)
	if o.Has(Increment) {
		score += was
	}
	refused := o.Has(OnlyNew) || o.Has(OnlyGreater) && score <= was || o.Has(OnlyLess) && score >= was
	return score, !refused
}

// PopScored takes up to Count of the lowest or the highest members from the first of Sets that
// exists. Reply.Name is the name of that sorted set, and Reply.Values has each member followed by
// its score.
type PopScored struct {
	NoFields
	Sets    [][]byte
	Highest bool
	Count   uint64
}

// Record encodes or decodes the operation's arguments.
func (c *PopScored) Record(r *codec.Record) {
	r.Values(&c.Sets)
	r.Bool(&c.Highest)
	r.Uvarint(&c.Count)
}

// Names returns the names that the operation touches.
func (c *PopScored) Names() []string { return NamesOf(c.Sets) }

func canPopScored(x *Execution, c PopScored) bool { return canPopAny(x, PopAny{Stacks: c.Sets}) }

// popScored executes PopScored. If it reaches a limit, it takes fewer members than requested,
// unless x.AllOrNothing is set, as in a pipeline.
func popScored(x *Execution, _ *statemachine.Context, c PopScored) Reply {
	name, found := firstPresent(x, c.Sets)
	d, code := dict(x, keyspace.SortedSet, name)
	if !validNames(c.Sets) {
		return Reply{Code: execution.BadRequest}
	} else if !found || code != execution.OK || c.Count == 0 {
		return Reply{Code: code}
	}
	x.Values.Reset()
	count := 0
	Walk(&d, Ranks{0, d.Len()}.Page(0, c.Count, c.Highest), c.Highest, func(m, score string) bool {
		if !x.ChargeWork(execution.Members, TreeCount(&d)) {
			code = execution.TooManyMembers
		} else if !x.ChargeBytes(execution.Returned, len(m)) ||
			!x.ChargeBytes(execution.Returned, len(score)) {
			code = execution.ResultsTooLarge
		} else {
			x.Values.Add(m)
			x.Values.Add(score)
			count++
		}
		return code == execution.OK
	})
	if code != execution.OK && (count == 0 || x.AllOrNothing || x.Overdrawn(0)) {
		return Reply{Code: code}
	}
	d.DeleteRange(Ranks{0, d.Len()}.Page(0, uint64(count), c.Highest).From, count)
	d.Save()
	x.Effect.Took = true
	return Reply{Values: x.Values.All, Name: name, Taken: taken(x, d.Expires(), d.Len() == 0, nil)}
}

// GetRank asks for the rank of a member of a sorted set (Reply.Size). The code is NoSuchKey if the
// member is absent.
type GetRank struct {
	Name    string
	Member  []byte
	Reverse bool // the highest member has the rank 0
}

// Record encodes or decodes the operation's arguments.
func (c *GetRank) Record(r *codec.Record) {
	r.String(&c.Name)
	r.Bytes(&c.Member)
	r.Bool(&c.Reverse)
}

// Fields declares the one name that the operation touches.
func (c *GetRank) Fields() []operation.Field { return onlyName(&c.Name) }

func getRank(x *Execution, _ *statemachine.Context, q GetRank) Reply {
	d, code := DictToSearch(x, keyspace.SortedSet, q.Name)
	if code != execution.OK {
		return Reply{Code: code}
	}
	score, found := d.Get(string(q.Member))
	if !found {
		return Reply{Code: execution.NoSuchKey}
	}
	rank := d.Rank(string(q.Member), score)
	if q.Reverse {
		rank = d.Len() - 1 - rank
	}
	return Reply{Size: uint64(rank)}
}
