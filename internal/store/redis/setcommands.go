package redis

import (
	"fmt"
	"math"

	"github.com/drystone-store/drystone/internal/core/api"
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

var setOperations = since(api.TypesSince,
	declareWrite(kindMoveMember, "moveMember", moveMember, 0),
	declareWrite(kindPopMembers, "popMembers", popMembers, frees|returnsValues),
	declareRead(kindSampleMembers, "sampleMembers", sampleMembers),
	declareRead(kindCombineSets, "combineSets", combineSets),
	declareWrite(kindStoreSets, "storeSets", storeSets, 0),
)

var setCommands = []*Command{
	data("sadd", -3, Writes, oneKey, planSetMembers(keyspace.Set, true, formatSize)),
	data("srem", -3, Writes, oneKey, planDeleteMembers(keyspace.Set)),
	data("scard", 2, Reads, oneKey, planCountMembers(keyspace.Set)),
	data("sismember", 3, Reads, oneKey, planIsMember(formatFirst(writeExists))),
	data("smismember", -3, Reads, oneKey, planIsMember(formatArray(writeExists))),
	data("smembers", 2, Reads, oneKey, planListMembers(keyspace.Set, true, false, formatMembers)),
	data("smove", 4, Writes, twoKeys, planSMove),
	data("spop", -2, Writes, oneKey, planSPop),
	data("srandmember", -2, Reads, oneKey, planSRandMember),
	data("sunion", -2, Reads, AllKeys, planCombineSets(SetUnion)),
	data("sinter", -2, Reads, AllKeys, planCombineSets(SetIntersection)),
	data("sdiff", -2, Reads, AllKeys, planCombineSets(SetDifference)),
	data("sunionstore", -3, Writes, AllKeys, planStoreSets(SetUnion)),
	data("sinterstore", -3, Writes, AllKeys, planStoreSets(SetIntersection)),
	data("sdiffstore", -3, Writes, AllKeys, planStoreSets(SetDifference)),
	data("sscan", -3, Reads, oneKey, planScanMembers(keyspace.Set, ReplyWriter.Bulk)),
}

// formatMembers writes the elements of the reply as a set.
func formatMembers(f *Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.chargeElements()
		f.Set(f.elements)
		f.each(ReplyWriter.Bulk)
	}
}

func planIsMember(f Format) PlanFunc { return planGetMembers(keyspace.Set, false, f) }

func planSMove(p *Plan, a [][]byte) {
	addStep(p, MoveMember{From: p.str(a[1]), To: p.str(a[2]), Member: p.str(a[3])}, formatSize)
}

// planSPop plans SPOP key [count].
func planSPop(p *Plan, a [][]byte) {
	switch len(a) {
	case 2:
		addStep(p, PopMembers{p.str(a[1]), 1}, formatValue)
	case 3:
		count := p.IntegerFrom(0, a[2], "ERR value is out of range, must be positive")
		addStep(p, PopMembers{p.str(a[1]), uint64(count)}, formatMembers)
	default:
		p.Fail(ErrSyntax)
	}
}

// planSRandMember plans SRANDMEMBER key [count]. A negative count allows duplicates.
func planSRandMember(p *Plan, a [][]byte) {
	q := SampleMembers{Name: p.str(a[1]), Count: 1, Seed: p.Caller.Seed()}
	switch len(a) {
	case 2:
		addStep(p, q, formatFirst(ReplyWriter.Bulk))
	case 3:
		count := p.sampleCount(a[2])
		q.Count, q.Distinct = uint64(max(count, -count)), count > 0
		addStep(p, q, formatElements)
	default:
		p.Fail(ErrSyntax)
	}
}

// sampleCount reads a count that can be negated.
func (p *parser) sampleCount(argument []byte) int64 {
	count := p.Integer(argument)
	if count == math.MinInt64 {
		p.Fail(ReplyError("ERR value is out of range, value must between -9223372036854775807 and " +
			"9223372036854775807"))
	}
	return count
}

// sInterCard runs SINTERCARD numkeys key… [LIMIT limit].
func sInterCard(c *call, a [][]byte) {
	count := c.IntegerFrom(1, a[0], errNoKeys)
	c.expect(count < int64(len(a)), "ERR Number of keys can't be greater than number of args")
	limit, sources := readLimitOption(c, a[1+count:]), c.sources(a[1:1+count])
	for _, s := range sources {
		c.require(!s.Exists() || s.Type() == keyspace.Set, execution.WrongType)
	}
	c.replyInt64(c.countCommon(sources, limit))
}

func readSets(p *Plan, operator SetOperator, names [][]byte) CombineSets {
	if len(names) > maxCombinedSets {
		p.Fail(errManySets)
	}
	return CombineSets{Sets: names, Operator: operator}
}

func planCombineSets(operator SetOperator) PlanFunc {
	return func(p *Plan, a [][]byte) { addStep(p, readSets(p, operator, a[1:]), formatMembers) }
}

func planStoreSets(operator SetOperator) PlanFunc {
	return func(p *Plan, a [][]byte) {
		addStep(p, StoreSets{p.str(a[1]), readSets(p, operator, a[2:])}, formatSize)
	}
}

var errManySets = ReplyError(
	fmt.Sprintf("ERR one command may combine at most %d sets", maxCombinedSets))
