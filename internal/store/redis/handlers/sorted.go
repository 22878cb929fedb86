package handlers

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/checked"
)

// zCombine runs ZUNION and ZINTER.
func zCombine(intersect bool) checked.Handler {
	return func(c *checked.Call, a [][]byte) {
		how, reply := redis.CombineScored{Intersect: intersect}, checked.ScoredReply{Call: c}
		how.From, a = c.SourceNames(a)
		sources := c.Sources(how.From)
		withScores := c.CombineOptions(&how, a, true)
		c.Check(execution.OK)
		c.Combine(&how, sources, &reply)
		reply.Send(withScores)
	}
}

// zDiff runs ZDIFF numkeys key… [WITHSCORES].
func zDiff(c *checked.Call, a [][]byte) {
	names, options := c.SourceNames(a)
	sources, reply := c.Sources(names), checked.ScoredReply{Call: c}
	for _, option := range options {
		c.Expect(redis.Is(option, "withscores"), redis.ErrSyntax)
	}
	for member, score := range c.Difference(sources) {
		c.Require(reply.Admit(member), execution.TooCostly)
		reply.Add(member, score)
	}
	reply.Send(len(options) > 0)
}

// zDiffStore runs ZDIFFSTORE destination numkeys key….
func zDiffStore(c *checked.Call, a [][]byte) {
	names, options := c.SourceNames(a[1:])
	sources := c.Sources(names)
	c.Expect(len(options) == 0, redis.ErrSyntax)
	c.ReplyInteger(c.Replace(keyspace.SortedSet, a[0], func(add func(member, score string) bool) {
		for member, score := range c.Difference(sources) {
			add(member, redis.StoredScore(score))
		}
	}))
}

// zInterCard runs ZINTERCARD numkeys key… [LIMIT limit].
func zInterCard(c *checked.Call, a [][]byte) {
	names, options := c.SourceNames(a)
	sources := c.Sources(names)
	c.ReplyInt64(c.CountCommon(sources, readLimitOption(c, options)))
}

func readLimitOption(c *checked.Call, a [][]byte) (limit int64) {
	for ; len(a) > 0; a = a[2:] {
		c.Expect(len(a) > 1 && redis.Is(a[0], "limit"), redis.ErrSyntax)
		limit = c.IntegerAtLeast(0, a[1], "ERR LIMIT can't be negative")
	}
	return limit
}

// zRangeStore runs ZRANGESTORE destination source min max, with the options of ZRANGE.
func zRangeStore(c *checked.Call, a [][]byte) {
	q := c.SortedRange(a[1:], redis.ByRank, false, false)
	source := c.Dict(keyspace.SortedSet, a[1])
	c.ReplyInteger(c.Replace(keyspace.SortedSet, a[0], func(add func(member, score string) bool) {
		redis.Walk(source, q.RanksIn(source, q.Reverse).Page(q.Skip, q.Count, q.Reverse), false, add)
	}))
}
