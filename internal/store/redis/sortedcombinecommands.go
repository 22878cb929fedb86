package redis

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// This file has the commands that combine sorted sets. Redis checks the types of their sources
// before their options.

// sourceNames reads a number and so many keys, and returns the arguments behind them too.
func (p *parser) sourceNames(a [][]byte) (names, options [][]byte) {
	count := p.Integer(a[0])
	if count < 1 {
		p.Fail(ReplyError("ERR at least 1 input key is needed for '" + p.Name + "' command"))
	} else if count >= int64(len(a)) {
		p.Fail(ErrSyntax)
	}
	if p.Err != nil {
		return nil, nil
	}
	return a[1 : 1+count], a[1+count:]
}

var aggregates = map[string]Aggregate{"sum": Sum, "min": Minimum, "max": Maximum}

// combineOptions reads WEIGHTS and AGGREGATE into c, and WITHSCORES if the result is returned.
func (p *parser) combineOptions(c *CombineScored, a [][]byte, returned bool) (withScores bool) {
	for count := len(c.From); len(a) > 0 && p.Err == nil; {
		known := false
		switch {
		case len(a) > count && Is(a[0], "weights"):
			c.Weights = nil
			for _, weight := range a[1 : 1+count] {
				c.Weights = c.Weights.With(p.score(weight, "ERR weight value is not a float"))
			}
			known, a = true, a[1+count:]
		case len(a) > 1 && Is(a[0], "aggregate"):
			c.Aggregate, known = aggregates[Lowered(a[1])]
			a = a[2:]
		case returned && Is(a[0], "withscores"):
			known = true
			withScores = true
			a = a[1:]
		}
		if !known {
			p.Fail(ErrSyntax)
		}
	}
	return withScores
}

// planZStore plans ZUNIONSTORE and ZINTERSTORE.
func planZStore(intersect bool) PlanFunc {
	return func(p *Plan, a [][]byte) {
		c := CombineScored{To: p.str(a[1]), Intersect: intersect}
		if c.From, a = p.sourceNames(a[2:]); p.Err == nil {
			p.combineOptions(&c, a, false)
			addStep(p, c, formatSize)
			checkTypesFirst(p, c.From, keyspace.SortedSet, keyspace.Set)
		}
	}
}

// zCombine runs ZUNION and ZINTER.
func zCombine(intersect bool) handler {
	return func(c *call, a [][]byte) {
		how, reply := CombineScored{Intersect: intersect}, scoredReply{call: c}
		how.From, a = c.sourceNames(a)
		sources := c.sources(how.From)
		withScores := c.combineOptions(&how, a, true)
		c.check(execution.OK)
		c.combine(&how, sources, &reply)
		reply.send(withScores)
	}
}

// zDiff runs ZDIFF numkeys key… [WITHSCORES].
func zDiff(c *call, a [][]byte) {
	names, options := c.sourceNames(a)
	sources, reply := c.sources(names), scoredReply{call: c}
	for _, option := range options {
		c.expect(Is(option, "withscores"), ErrSyntax)
	}
	for member, score := range c.difference(sources) {
		c.require(reply.admit(member), execution.TooCostly)
		reply.add(member, score)
	}
	reply.send(len(options) > 0)
}

// zDiffStore runs ZDIFFSTORE destination numkeys key….
func zDiffStore(c *call, a [][]byte) {
	names, options := c.sourceNames(a[1:])
	sources := c.sources(names)
	c.expect(len(options) == 0, ErrSyntax)
	c.replyInteger(c.replace(keyspace.SortedSet, a[0], func(add func(member, score string) bool) {
		for member, score := range c.difference(sources) {
			add(member, storedScore(score))
		}
	}))
}

// zInterCard runs ZINTERCARD numkeys key… [LIMIT limit].
func zInterCard(c *call, a [][]byte) {
	names, options := c.sourceNames(a)
	sources := c.sources(names)
	c.replyInt64(c.countCommon(sources, readLimitOption(c, options)))
}

func readLimitOption(c *call, a [][]byte) (limit int64) {
	for ; len(a) > 0; a = a[2:] {
		c.expect(len(a) > 1 && Is(a[0], "limit"), ErrSyntax)
		limit = c.IntegerFrom(0, a[1], "ERR LIMIT can't be negative")
	}
	return limit
}
