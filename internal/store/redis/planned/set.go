package planned

import (
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

var setCommands = []*redis.Command{
	redis.Row("sadd", -3, redis.Writes, redis.OneKey, planSetMembers(keyspace.Set, true, formatSize)),
	redis.Row("srem", -3, redis.Writes, redis.OneKey, planDeleteMembers(keyspace.Set)),
	redis.Row("scard", 2, redis.Reads, redis.OneKey, planCountMembers(keyspace.Set)),
	redis.Row("sismember", 3, redis.Reads, redis.OneKey, planIsMember(formatFirst(writeExists))),
	redis.Row("smismember", -3, redis.Reads, redis.OneKey, planIsMember(formatArray(writeExists))),
	redis.Row("smembers", 2, redis.Reads, redis.OneKey,
		planListMembers(keyspace.Set, true, false, formatMembers)),
	redis.Row("smove", 4, redis.Writes, redis.TwoKeys, planSMove),
	redis.Row("spop", -2, redis.Writes, redis.OneKey, planSPop),
	redis.Row("srandmember", -2, redis.Reads, redis.OneKey, planSRandMember),
	redis.Row("sunion", -2, redis.Reads, redis.AllKeys, planCombineSets(redis.SetUnion)),
	redis.Row("sinter", -2, redis.Reads, redis.AllKeys, planCombineSets(redis.SetIntersection)),
	redis.Row("sdiff", -2, redis.Reads, redis.AllKeys, planCombineSets(redis.SetDifference)),
	redis.Row("sunionstore", -3, redis.Writes, redis.AllKeys, planStoreSets(redis.SetUnion)),
	redis.Row("sinterstore", -3, redis.Writes, redis.AllKeys, planStoreSets(redis.SetIntersection)),
	redis.Row("sdiffstore", -3, redis.Writes, redis.AllKeys, planStoreSets(redis.SetDifference)).
		NotIdempotentIf(redis.OverwritesSource(1, 3)),
	redis.Row("sscan", -3, redis.Reads, redis.OneKey,
		planScanMembers(keyspace.Set, redis.ReplyWriter.Bulk)),
}

// formatMembers writes the elements of the reply as a set.
func formatMembers(f *redis.Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.ChargeElements()
		f.Set(f.Elements)
		f.Each(redis.ReplyWriter.Bulk)
	}
}

func planIsMember(f redis.Format) redis.PlanFunc { return planGetMembers(keyspace.Set, false, f) }

func planSMove(p *redis.Plan, a [][]byte) {
	redis.AddStep(p, redis.MoveMember{
		From: p.StringOf(a[1]), To: p.StringOf(a[2]), Member: p.StringOf(a[3]),
	}, formatSize)
}

// planSPop plans SPOP key [count].
func planSPop(p *redis.Plan, a [][]byte) {
	switch len(a) {
	case 2:
		redis.AddStep(p, redis.PopMembers{Name: p.StringOf(a[1]), Count: 1}, formatValue)
	case 3:
		count := p.IntegerAtLeast(0, a[2], "ERR value is out of range, must be positive")
		redis.AddStep(p, redis.PopMembers{Name: p.StringOf(a[1]), Count: uint64(count)}, formatMembers)
	default:
		p.Fail(redis.ErrSyntax)
	}
}

// planSRandMember plans SRANDMEMBER key [count]. A negative count allows duplicates.
func planSRandMember(p *redis.Plan, a [][]byte) {
	q := redis.SampleMembers{Name: p.StringOf(a[1]), Count: 1, Seed: p.Caller.Seed()}
	switch len(a) {
	case 2:
		redis.AddStep(p, q, formatFirst(redis.ReplyWriter.Bulk))
	case 3:
		count := p.SampleCount(a[2])
		q.Count, q.Distinct = uint64(max(count, -count)), count > 0
		redis.AddStep(p, q, formatElements)
	default:
		p.Fail(redis.ErrSyntax)
	}
}

func readSets(p *redis.Plan, operator redis.SetOperator, names [][]byte) redis.CombineSets {
	if len(names) > redis.MaxCombinedSets {
		p.Fail(redis.ErrManySets)
	}
	return redis.CombineSets{Sets: names, Operator: operator}
}

func planCombineSets(operator redis.SetOperator) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		redis.AddStep(p, readSets(p, operator, a[1:]), formatMembers)
	}
}

func planStoreSets(operator redis.SetOperator) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		redis.AddStep(p, redis.StoreSets{
			To: p.StringOf(a[1]), CombineSets: readSets(p, operator, a[2:]),
		}, formatSize)
	}
}
