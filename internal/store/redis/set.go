package redis

import (
	"fmt"
	"iter"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

const (
	kindMoveMember    execution.Kind = 49
	kindPopMembers    execution.Kind = 50
	kindSampleMembers execution.Kind = 51
	kindCombineSets   execution.Kind = 52
	kindStoreSets     execution.Kind = 53
)

var setOperations = SinceVersion(api.TypesSince,
	DeclareWrite(kindMoveMember, "moveMember", moveMember, 0),
	DeclareWrite(kindPopMembers, "popMembers", popMembers, FreesSpace|ReturnsValues),
	DeclareRead(kindSampleMembers, "sampleMembers", sampleMembers),
	DeclareRead(kindCombineSets, "combineSets", combineSets),
	DeclareWrite(kindStoreSets, "storeSets", storeSets, 0),
)

// MoveMember moves a member from one set to another. Reply.Size is 1 if From had the member.
type MoveMember struct {
	NoFields
	From, To, Member string
}

// Record encodes or decodes the operation's arguments.
func (c *MoveMember) Record(r *codec.Record) {
	r.String(&c.From)
	r.String(&c.To)
	r.String(&c.Member)
}

// Names returns the names that the operation touches.
func (c *MoveMember) Names() []string { return []string{c.From, c.To} }

func moveMember(x *Execution, _ *statemachine.Context, c MoveMember) Reply {
	from, code := dict(x, keyspace.Set, c.From)
	to, target := DictToChange(x, keyspace.Set, c.To)
	switch {
	case !keyspace.ValidName(c.From) || target == execution.BadRequest:
		return Reply{Code: execution.BadRequest}
	case !from.Exists():
		return Reply{Code: code}
	case target != execution.OK || !from.Has(c.Member):
		return Reply{Code: target}
	case c.From == c.To:
		return Reply{Size: 1}
	case !x.ChargeWork(execution.Members, 2):
		return Reply{Code: execution.TooManyMembers}
	}
	from.Delete(c.Member)
	from.Save()
	if !to.Has(c.Member) {
		to.Set(c.Member, "")
		to.Save()
	}
	x.Effect.Took = true
	return Reply{Size: 1}
}

// DrawRanks yields count pseudo-random numbers below size, which are determined by seed and size.
// If distinct is true, no number repeats: they are the beginning of a Fisher-Yates shuffle.
func DrawRanks(seed uint64, size, count int, distinct bool) iter.Seq[int] {
	return func(yield func(int) bool) {
		seed := statemachine.Mix(seed, uint64(size))
		shifts := map[int]int{} // a sparse shuffled array, whose element i is i+shifts[i]
		for i := range count {
			random := statemachine.Mix(seed, uint64(i))
			rank := int(random % uint64(size))
			if distinct {
				j := i + int(random%uint64(size-i))
				rank, shifts[j] = j+shifts[j], i+shifts[i]-j
			}
			if !yield(rank) {
				return
			}
		}
	}
}

// PopMembers removes up to Count random members from a set, and returns them. If the reply has no
// space for them all, it takes fewer, unless Budget.AllOrNothing is set, as in a pipeline.
type PopMembers struct {
	Name  string
	Count uint64
}

// Record encodes or decodes the operation's arguments.
func (c *PopMembers) Record(r *codec.Record) {
	r.String(&c.Name)
	r.Uvarint(&c.Count)
}

// Fields declares the one name that the operation touches.
func (c *PopMembers) Fields() []operation.Field { return onlyName(&c.Name) }

func popMembers(x *Execution, ctx *statemachine.Context, c PopMembers) Reply {
	d, code := dict(x, keyspace.Set, c.Name)
	wanted := int(min(c.Count, uint64(d.Len())))
	switch {
	case !keyspace.ValidName(c.Name):
		return Reply{Code: execution.BadRequest}
	case wanted == 0:
		return Reply{Code: code}
	case !x.ChargeWork(execution.Members, wanted):
		return Reply{Code: execution.TooManyMembers}
	case !x.ChargeBytes(execution.Temporary, wanted*DrawBytes),
		!x.ChargeWork(execution.Steps, wanted*drawSteps):
		return Reply{Code: execution.TooCostly}
	}
	seed := ctx.Op
	if x.Rules.FreshRandomSeeds {
		seed = statemachine.Mix(seed, x.Scripts.RandomDraws)
		x.Scripts.RandomDraws++
	}
	x.Values.Reset()
	for rank := range DrawRanks(seed, d.Len(), wanted, true) {
		member, _ := d.At(rank)
		if !x.ChargeBytes(execution.Returned, len(member)) {
			break
		}
		x.Values.Add(member)
	}
	if n := len(x.Values.All); n == 0 || n < wanted && (x.AllOrNothing || x.Overdrawn(0)) {
		return Reply{Code: execution.ResultsTooLarge}
	}
	for _, member := range x.Values.All {
		d.Delete(string(member))
	}
	d.Save()
	x.Effect.Took = true
	return Reply{Values: x.Values.All, Taken: taken(x, d.Expires(), d.Len() == 0, nil)}
}

// SampleMembers asks for Count random members of a set. If Distinct is set, no member repeats, so a
// smaller set yields fewer.
type SampleMembers struct {
	Name     string
	Count    uint64
	Distinct bool
	Seed     uint64 // see Caller.Seed
}

// Record encodes or decodes the operation's arguments.
func (c *SampleMembers) Record(r *codec.Record) {
	r.String(&c.Name)
	r.Uvarint(&c.Count)
	r.Bool(&c.Distinct)
	r.Uvarint(&c.Seed)
}

// Fields declares the one name that the operation touches.
func (c *SampleMembers) Fields() []operation.Field { return onlyName(&c.Name) }

func sampleMembers(x *Execution, ctx *statemachine.Context, q SampleMembers) (r Reply) {
	d, code := dict(x, keyspace.Set, q.Name)
	switch {
	case !d.Exists():
		return Reply{Code: code}
	case q.Distinct && q.Count >= uint64(d.Len()):
		return listMembers(x, ctx, ListMembers{Typed: Typed{q.Name, keyspace.Set}, Members: true})
	case q.Count > MaxMembers && // this limit applies even in a dispatch.View
		(!x.Rules.StepPrices || q.Count > uint64(x.StepsLeft()/execution.MemberSteps)):
		return Reply{Code: execution.TooManyMembers}
	case q.Distinct && !x.ChargeBytes(execution.Temporary, int(q.Count)*DrawBytes):
		return Reply{Code: execution.TooCostly}
	}
	seed := statemachine.Mix(ctx.Op, q.Seed)
	// In a MULTI, q.Seed is not random: it is the index of the step. Two read-only transactions that
	// see the same state would then draw the same members, so mix in the query's nonce.
	if q.Seed <= MaxExecSteps && x.Scripts.Nonce != 0 {
		seed = statemachine.Mix(seed, x.Scripts.Nonce)
	}
	for rank := range DrawRanks(seed, d.Len(), int(q.Count), q.Distinct) {
		if !x.ChargeWork(execution.Members, 1) {
			return Reply{Code: execution.TooManyMembers}
		}
		if member, _ := d.At(rank); !x.Emit(&r, member) {
			return Reply{Code: execution.ResultsTooLarge}
		}
	}
	return r
}

// ErrManySets is the reply to a command that combines too many sets.
var ErrManySets = ReplyError(
	fmt.Sprintf("ERR one command may combine at most %d sets", MaxCombinedSets))
