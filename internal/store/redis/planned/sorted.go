package planned

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

var sortedCommands = []*redis.Command{
	redis.Row("zadd", -4, redis.Writes, redis.OneKey, planZAdd(0)).NotIdempotentIf(zAddIncrements),
	redis.Row("zincrby", 4, redis.Writes, redis.OneKey, planZAdd(redis.Increment)).NotIdempotent(),
	redis.Row("zrem", -3, redis.Writes, redis.OneKey, planDeleteMembers(keyspace.SortedSet)),
	redis.Row("zremrangebyrank", 4, redis.Writes, redis.OneKey, planZRemRange(redis.ByRank)).
		NotIdempotentIf(zRemRangeRemovesAgain),
	redis.Row("zremrangebyscore", 4, redis.Writes, redis.OneKey, planZRemRange(redis.ByScore)),
	redis.Row("zremrangebylex", 4, redis.Writes, redis.OneKey, planZRemRange(redis.ByMember)),
	redis.Row("zpopmin", -2, redis.Writes, redis.OneKey, planZPop(false)),
	redis.Row("zpopmax", -2, redis.Writes, redis.OneKey, planZPop(true)),
	redis.Row("bzpopmin", -3, redis.Writes|redis.Blocking|redis.NotInScript, redis.AllButLast,
		planBZPop(false)),
	redis.Row("bzpopmax", -3, redis.Writes|redis.Blocking|redis.NotInScript, redis.AllButLast,
		planBZPop(true)),
	redis.Row("zmpop", -4, redis.Writes, redis.NoKeys, planZMPop).
		FromVersion(api.HandlersSince).WithKeys(redis.CountedKeys(0)),
	redis.Row("bzmpop", -5, redis.Writes|redis.Blocking, redis.NoKeys, planBZMPop).
		FromVersion(api.HandlersSince).WithKeys(redis.CountedKeys(1)),
	redis.Row("zunionstore", -4, redis.Writes, redis.OneKey, planZStore(false)).
		WithKeys(redis.CountedKeys(1)).NotIdempotentIf(redis.OverwritesSource(1, 3)),
	redis.Row("zinterstore", -4, redis.Writes, redis.OneKey, planZStore(true)).
		WithKeys(redis.CountedKeys(1)).NotIdempotentIf(redis.OverwritesSource(1, 3)),
	redis.Row("zcard", 2, redis.Reads, redis.OneKey, planCountMembers(keyspace.SortedSet)),
	redis.Row("zcount", 4, redis.Reads, redis.OneKey, planZCount(redis.ByScore)),
	redis.Row("zlexcount", 4, redis.Reads, redis.OneKey, planZCount(redis.ByMember)),
	redis.Row("zscore", 3, redis.Reads, redis.OneKey,
		planZScore(formatFirst(orNull(redis.WriteScore)))),
	redis.Row("zmscore", -3, redis.Reads, redis.OneKey,
		planZScore(formatArray(orNull(redis.WriteScore)))),
	redis.Row("zrank", 3, redis.Reads, redis.OneKey, planZRank(false)),
	redis.Row("zrevrank", 3, redis.Reads, redis.OneKey, planZRank(true)),
	redis.Row("zrange", -4, redis.Reads, redis.OneKey, planZRange(redis.ByRank, false)),
	redis.Row("zrevrange", -4, redis.Reads, redis.OneKey, planZRange(redis.ByRank, true)),
	redis.Row("zrangebyscore", -4, redis.Reads, redis.OneKey, planZRange(redis.ByScore, false)),
	redis.Row("zrevrangebyscore", -4, redis.Reads, redis.OneKey, planZRange(redis.ByScore, true)),
	redis.Row("zrangebylex", -4, redis.Reads, redis.OneKey, planZRange(redis.ByMember, false)),
	redis.Row("zrevrangebylex", -4, redis.Reads, redis.OneKey, planZRange(redis.ByMember, true)),
	redis.Row("zscan", -3, redis.Reads, redis.OneKey,
		planScanMembers(keyspace.SortedSet, writeScoreText)),
}

// addOption returns the option of ZADD that an argument names, or 0.
func addOption(argument []byte) redis.AddOptions {
	for i, word := range [...]string{"nx", "xx", "gt", "lt", "ch", "incr"} {
		if redis.Is(argument, word) {
			return 1 << i
		}
	}
	return 0
}

// planZAdd plans ZADD and ZINCRBY.
func planZAdd(implied redis.AddOptions) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		c, f := redis.AddScored{Name: p.StringOf(a[1]), Options: implied}, formatSize
		for a = a[2:]; len(a) > 0 && addOption(a[0]) != 0; a = a[1:] {
			c.Options |= addOption(a[0])
		}
		switch o := c.Options; {
		case len(a) == 0 || len(a)%2 != 0:
			p.Fail(redis.ErrSyntax)
		case o.Has(redis.OnlyNew | redis.OnlyExisting):
			p.Fail(redis.ReplyError("ERR XX and NX options at the same time are not compatible"))
		case o.Has(redis.OnlyNew | redis.OnlyGreater), o.Has(redis.OnlyNew | redis.OnlyLess),
			o.Has(redis.OnlyGreater | redis.OnlyLess):
			p.Fail(redis.ReplyError("ERR GT, LT, and/or NX options at the same time are not compatible"))
		case o.Has(redis.Increment) && len(a) > 2:
			p.Fail(redis.ReplyError("ERR INCR option supports a single increment-element pair"))
		case o.Has(redis.Increment):
			f = formatNewScore
		}
		c.Scores = make(redis.Scores, 0, 8*len(a)/2)
		for i := 0; i+1 < len(a); i += 2 {
			c.Scores = c.Scores.With(p.Score(a[i], "ERR value is not a valid float"))
			p.StoredValue(a[i+1])
			if i == 0 {
				c.Members = a[1:2:2] // slice the arguments, so a single member needs no allocation
			} else {
				c.Members = append(c.Members, a[i+1])
			}
		}
		redis.AddStep(p, c, f)
	}
}

func formatNewScore(f *redis.Formatter) {
	switch r := f.Next(); {
	case r.Code == execution.NotANumber:
		f.Error("ERR resulting score is not a number (NaN)")
	case f.Failed(r):
	case f.Elements == 0:
		f.Null()
	default:
		f.Each(redis.WriteScore)
	}
}

// writeScoreText writes a score as a string, also in RESP3.
func writeScoreText(w redis.ReplyWriter, score []byte) {
	w.Bulk(redis.AppendScore(w.Scratch(), redis.DecodeScore(score)))
}

// formatScored writes an array of members with their scores. The array is flat in RESP2, and
// consists of pairs in RESP3.
func formatScored(f *redis.Formatter) {
	if !f.IsRESP3() {
		formatFlatScored(f)
	} else if r := f.Next(); !f.Failed(r) {
		f.ChargeElements()
		f.Array(f.Elements / 2)
		writeEachScored(f, true)
	}
}

func formatFlatScored(f *redis.Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.ChargeElements()
		f.Array(f.Elements)
		writeEachScored(f, false)
	}
}

// writeEachScored writes the elements of the last reply, which alternate between a member and its
// score.
func writeEachScored(f *redis.Formatter, inPairs bool) {
	if f.Elements == 0 {
		return
	}
	isScore := true
	f.Each(func(w redis.ReplyWriter, element []byte) {
		if isScore = !isScore; isScore {
			redis.WriteScore(w, element)
			return
		}
		if inPairs {
			w.Array(2)
		}
		w.Bulk(element)
	})
}

func planZRemRange(by redis.Order) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		redis.AddStep(p, redis.RemoveInterval{Interval: p.Interval(a[1], by, a[2], a[3])}, formatSize)
	}
}

func planZPop(highest bool) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		c, f := redis.PopScored{Sets: a[1:2], Highest: highest, Count: 1}, formatFlatScored
		if len(a) > 3 {
			p.Fail(redis.ErrSyntax)
		} else if len(a) == 3 {
			c.Count = uint64(p.IntegerAtLeast(0, a[2], "ERR value is out of range, must be positive"))
			f = formatScored
		}
		redis.AddStep(p, c, f)
	}
}

func planBZPop(highest bool) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		readTimeout(p, a[len(a)-1])
		redis.AddStep(p, redis.PopScored{Sets: a[1 : len(a)-1], Highest: highest, Count: 1},
			formatAwaitedMember)
	}
}

func formatAwaitedMember(f *redis.Formatter) {
	switch r := f.Next(); {
	case f.Failed(r):
	case f.Elements == 0:
		f.NullArray()
	default:
		f.ChargeElements()
		f.Array(3)
		f.String(r.Name)
		writeEachScored(f, false)
	}
}

// planZMPop plans ZMPOP numkeys key… MIN|MAX [COUNT count].
func planZMPop(p *redis.Plan, a [][]byte) {
	redis.AddStep(p, addPopScored(p, a[1:]), formatNamedScored)
}

// planBZMPop plans BZMPOP, which is ZMPOP with a timeout as its first argument. Like Redis, it
// checks the timeout last.
func planBZMPop(p *redis.Plan, a [][]byte) {
	c := addPopScored(p, a[2:])
	readTimeout(p, a[1])
	redis.AddStep(p, c, formatNamedScored)
}

func addPopScored(p *redis.Plan, a [][]byte) (c redis.PopScored) {
	c.Sets, c.Count = readMultiPop(p, a, func(end []byte) {
		if c.Highest = redis.Is(end, "max"); !c.Highest && !redis.Is(end, "min") {
			p.Fail(redis.ErrSyntax)
		}
	})
	return c
}

func formatNamedScored(f *redis.Formatter) {
	switch r := f.Next(); {
	case f.Failed(r):
	case f.Elements == 0:
		f.NullArray()
	default:
		f.ChargeElements()
		f.Array(2)
		f.String(r.Name)
		f.Array(f.Elements / 2)
		writeEachScored(f, true)
	}
}

func planZCount(by redis.Order) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		redis.AddStep(p, redis.CountInterval{Interval: p.Interval(a[1], by, a[2], a[3])}, formatSize)
	}
}

func planZScore(f redis.Format) redis.PlanFunc {
	return planGetMembers(keyspace.SortedSet, true, f)
}

func planZRank(reverse bool) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		redis.AddStep(p, redis.GetRank{Name: p.StringOf(a[1]), Member: a[2], Reverse: reverse},
			formatRank)
	}
}

func formatRank(f *redis.Formatter) {
	if r := f.Next(); r.Code == execution.NoSuchKey {
		f.Null()
	} else if !f.Failed(r) {
		f.Integer(int64(r.Size))
	}
}

// planZRange plans ZRANGE, and its older forms, whose names imply the order and the direction.
func planZRange(implied redis.Order, reverse bool) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		if q := p.SortedRange(a[1:], implied, reverse, true); q.WithScores {
			redis.AddStep(p, q, formatScored)
		} else {
			redis.AddStep(p, q, formatElements)
		}
	}
}
