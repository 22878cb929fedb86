package redis

import (
	"math"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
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

var sortedOperations = since(api.TypesSince,
	declareWrite(kindAddScored, "addScored", addScored, 0),
	declarePopScored(),
	declareWrite(kindRemoveInterval, "removeInterval", removeInterval, frees),
	declareWrite(kindCombineScored, "combineScored", combineScored, 0),
	declareRead(kindGetRank, "getRank", getRank),
	declareRead(kindCountInterval, "countInterval", countInterval),
	declareRead(kindReadInterval, "readInterval", readInterval),
)

func declarePopScored() *execution.Operation {
	o := declareWait(kindPopScored, "popScored", canPopScored, popScored)
	o.Probe, o.WaitClass = probe(keyspace.SortedSet), keyspace.SortedSet.WaitClass()
	return o
}

var sortedCommands = []*Command{
	data("zadd", -4, Writes, oneKey, planZAdd(0)),
	data("zincrby", 4, Writes, oneKey, planZAdd(Increment)),
	data("zrem", -3, Writes, oneKey, planDeleteMembers(keyspace.SortedSet)),
	data("zremrangebyrank", 4, Writes, oneKey, planZRemRange(ByRank)),
	data("zremrangebyscore", 4, Writes, oneKey, planZRemRange(ByScore)),
	data("zremrangebylex", 4, Writes, oneKey, planZRemRange(ByMember)),
	data("zpopmin", -2, Writes, oneKey, planZPop(false)),
	data("zpopmax", -2, Writes, oneKey, planZPop(true)),
	data("bzpopmin", -3, Writes|Blocking|NotInScript, allButLast, planBZPop(false)),
	data("bzpopmax", -3, Writes|Blocking|NotInScript, allButLast, planBZPop(true)),
	data("zmpop", -4, Writes, noKeys, planZMPop).from(api.HandlersSince).withKeys(counted(0)),
	data("bzmpop", -5, Writes|Blocking, noKeys, planBZMPop).from(api.HandlersSince).
		withKeys(counted(1)),
	data("zunionstore", -4, Writes, oneKey, planZStore(false)).withKeys(counted(1)),
	data("zinterstore", -4, Writes, oneKey, planZStore(true)).withKeys(counted(1)),
	data("zcard", 2, Reads, oneKey, planCountMembers(keyspace.SortedSet)),
	data("zcount", 4, Reads, oneKey, planZCount(ByScore)),
	data("zlexcount", 4, Reads, oneKey, planZCount(ByMember)),
	data("zscore", 3, Reads, oneKey, planZScore(formatFirst(orNull(writeScore)))),
	data("zmscore", -3, Reads, oneKey, planZScore(formatArray(orNull(writeScore)))),
	data("zrank", 3, Reads, oneKey, planZRank(false)),
	data("zrevrank", 3, Reads, oneKey, planZRank(true)),
	data("zrange", -4, Reads, oneKey, planZRange(ByRank, false)),
	data("zrevrange", -4, Reads, oneKey, planZRange(ByRank, true)),
	data("zrangebyscore", -4, Reads, oneKey, planZRange(ByScore, false)),
	data("zrevrangebyscore", -4, Reads, oneKey, planZRange(ByScore, true)),
	data("zrangebylex", -4, Reads, oneKey, planZRange(ByMember, false)),
	data("zrevrangebylex", -4, Reads, oneKey, planZRange(ByMember, true)),
	data("zscan", -3, Reads, oneKey, planScanMembers(keyspace.SortedSet, writeScoreText)),
}

// addOption returns the option of ZADD that an argument names, or 0.
func addOption(argument []byte) AddOptions {
	for i, word := range [...]string{"nx", "xx", "gt", "lt", "ch", "incr"} {
		if Is(argument, word) {
			return 1 << i
		}
	}
	return 0
}

// planZAdd plans ZADD and ZINCRBY.
func planZAdd(implied AddOptions) PlanFunc {
	return func(p *Plan, a [][]byte) {
		c, f := AddScored{Name: p.str(a[1]), Options: implied}, formatSize
		for a = a[2:]; len(a) > 0 && addOption(a[0]) != 0; a = a[1:] {
			c.Options |= addOption(a[0])
		}
		switch o := c.Options; {
		case len(a) == 0 || len(a)%2 != 0:
			p.Fail(ErrSyntax)
		case o.Has(OnlyNew | OnlyExisting):
			p.Fail(ReplyError("ERR XX and NX options at the same time are not compatible"))
		case o.Has(OnlyNew | OnlyGreater), o.Has(OnlyNew | OnlyLess), o.Has(OnlyGreater | OnlyLess):
			p.Fail(ReplyError("ERR GT, LT, and/or NX options at the same time are not compatible"))
		case o.Has(Increment) && len(a) > 2:
			p.Fail(ReplyError("ERR INCR option supports a single increment-element pair"))
		case o.Has(Increment):
			f = formatNewScore
		}
		c.Scores = make(Scores, 0, 8*len(a)/2)
		for i := 0; i+1 < len(a); i += 2 {
			c.Scores = c.Scores.With(p.score(a[i], "ERR value is not a valid float"))
			p.value(a[i+1])
			if i == 0 {
				c.Members = a[1:2:2] // a single member needs no list of its own
			} else {
				c.Members = append(c.Members, a[i+1])
			}
		}
		addStep(p, c, f)
	}
}

func formatNewScore(f *Formatter) {
	switch r := f.Next(); {
	case r.Code == execution.NotANumber:
		f.Error("ERR resulting score is not a number (NaN)")
	case f.Failed(r):
	case f.elements == 0:
		f.Null()
	default:
		f.each(writeScore)
	}
}

func writeScore(w ReplyWriter, score []byte) {
	w.Double(appendScore(w.Scratch(), DecodeScore(score)))
}

// writeScoreText writes a score as a string, also in RESP3.
func writeScoreText(w ReplyWriter, score []byte) {
	w.Bulk(appendScore(w.Scratch(), DecodeScore(score)))
}

// formatScored writes an array of members with their scores, which RESP3 has in pairs.
func formatScored(f *Formatter) {
	if !f.IsRESP3() {
		formatFlatScored(f)
	} else if r := f.Next(); !f.Failed(r) {
		f.chargeElements()
		f.Array(f.elements / 2)
		writeEachScored(f, true)
	}
}

func formatFlatScored(f *Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.chargeElements()
		f.Array(f.elements)
		writeEachScored(f, false)
	}
}

// writeEachScored writes the elements of the last reply, which are members and scores in turn.
func writeEachScored(f *Formatter, inPairs bool) {
	if f.elements == 0 {
		return
	}
	isScore := true
	f.each(func(w ReplyWriter, element []byte) {
		if isScore = !isScore; isScore {
			writeScore(w, element)
			return
		}
		if inPairs {
			w.Array(2)
		}
		w.Bulk(element)
	})
}

func planZRemRange(by Order) PlanFunc {
	return func(p *Plan, a [][]byte) {
		addStep(p, RemoveInterval{p.interval(a[1], by, a[2], a[3])}, formatSize)
	}
}

func planZPop(highest bool) PlanFunc {
	return func(p *Plan, a [][]byte) {
		c, f := PopScored{Sets: a[1:2], Highest: highest, Count: 1}, formatFlatScored
		if len(a) > 3 {
			p.Fail(ErrSyntax)
		} else if len(a) == 3 {
			c.Count = uint64(p.IntegerFrom(0, a[2], "ERR value is out of range, must be positive"))
			f = formatScored
		}
		addStep(p, c, f)
	}
}

func planBZPop(highest bool) PlanFunc {
	return func(p *Plan, a [][]byte) {
		readTimeout(p, a[len(a)-1])
		addStep(p, PopScored{Sets: a[1 : len(a)-1], Highest: highest, Count: 1}, formatAwaitedMember)
	}
}

func formatAwaitedMember(f *Formatter) {
	switch r := f.Next(); {
	case f.Failed(r):
	case f.elements == 0:
		f.NullArray()
	default:
		f.chargeElements()
		f.Array(3)
		f.String(r.Name)
		writeEachScored(f, false)
	}
}

// planZMPop plans ZMPOP numkeys key… MIN|MAX [COUNT count].
func planZMPop(p *Plan, a [][]byte) { addStep(p, addPopScored(p, a[1:]), formatNamedScored) }

// planBZMPop plans the same with a timeout in front, which Redis checks last.
func planBZMPop(p *Plan, a [][]byte) {
	c := addPopScored(p, a[2:])
	readTimeout(p, a[1])
	addStep(p, c, formatNamedScored)
}

func addPopScored(p *Plan, a [][]byte) (c PopScored) {
	c.Sets, c.Count = readMultiPop(p, a, func(end []byte) {
		if c.Highest = Is(end, "max"); !c.Highest && !Is(end, "min") {
			p.Fail(ErrSyntax)
		}
	})
	return c
}

func formatNamedScored(f *Formatter) {
	switch r := f.Next(); {
	case f.Failed(r):
	case f.elements == 0:
		f.NullArray()
	default:
		f.chargeElements()
		f.Array(2)
		f.String(r.Name)
		f.Array(f.elements / 2)
		writeEachScored(f, true)
	}
}

func planZCount(by Order) PlanFunc {
	return func(p *Plan, a [][]byte) {
		addStep(p, CountInterval{p.interval(a[1], by, a[2], a[3])}, formatSize)
	}
}

func planZScore(f Format) PlanFunc { return planGetMembers(keyspace.SortedSet, true, f) }

func planZRank(reverse bool) PlanFunc {
	return func(p *Plan, a [][]byte) {
		addStep(p, GetRank{Name: p.str(a[1]), Member: a[2], Reverse: reverse}, formatRank)
	}
}

func formatRank(f *Formatter) {
	if r := f.Next(); r.Code == execution.NoSuchKey {
		f.Null()
	} else if !f.Failed(r) {
		f.Integer(int64(r.Size))
	}
}

// planZRange plans ZRANGE, and its older forms, whose names imply the order and the direction.
func planZRange(implied Order, reverse bool) PlanFunc {
	return func(p *Plan, a [][]byte) {
		if q := p.sortedRange(a[1:], implied, reverse, true); q.WithScores {
			addStep(p, q, formatScored)
		} else {
			addStep(p, q, formatElements)
		}
	}
}

// zRangeStore runs ZRANGESTORE destination source min max, with the options of ZRANGE.
func zRangeStore(c *call, a [][]byte) {
	q := c.sortedRange(a[1:], ByRank, false, false)
	source := c.dict(keyspace.SortedSet, a[1])
	c.replyInteger(c.replace(keyspace.SortedSet, a[0], func(add func(member, score string) bool) {
		walk(source, q.ranksIn(source, q.Reverse).page(q.Skip, q.Count, q.Reverse), false, add)
	}))
}

// sortedRange reads the key, the bounds and the options of ZRANGE. WITHSCORES is valid only if the
// range is returned.
func (p *parser) sortedRange(a [][]byte, implied Order, reverse, returned bool) ReadInterval {
	q, general := ReadInterval{Reverse: reverse}, implied == ByRank && !reverse
	by := implied
	skip := int64(0)
	count := int64(-1)
	for o := a[3:]; len(o) > 0; o = o[1:] {
		switch {
		case returned && Is(o[0], "withscores"):
			q.WithScores = true
		case Is(o[0], "limit") && len(o) > 2:
			skip = p.Integer(o[1])
			count = p.Integer(o[2])
			o = o[2:]
		case general && !q.Reverse && Is(o[0], "rev"):
			q.Reverse = true
		case general && by == ByRank && Is(o[0], "byscore"):
			by = ByScore
		case general && by == ByRank && Is(o[0], "bylex"):
			by = ByMember
		default:
			p.Fail(ErrSyntax)
		}
	}
	low, high := a[1], a[2]
	switch {
	case by == ByRank && count != -1:
		p.Fail(ReplyError("ERR syntax error, LIMIT is only supported in combination with either " +
			"BYSCORE or BYLEX"))
	case by == ByMember && q.WithScores:
		p.Fail(ReplyError("ERR syntax error, WITHSCORES not supported in combination with BYLEX"))
	case by == ByRank:
		skip = 0
	case q.Reverse:
		low, high = high, low
	}
	// A negative offset skips all members, and a negative count returns all.
	q.Interval = p.interval(a[0], by, low, high)
	q.Skip = uint64(skip)
	q.Count = uint64(count)
	return q
}

func (p *parser) interval(name []byte, by Order, low, high []byte) Interval {
	return Interval{Name: p.str(name), By: by, Min: p.bound(by, low), Max: p.bound(by, high)}
}

func (p *parser) bound(by Order, argument []byte) (b Bound) {
	if by == ByRank {
		return Bound{Rank: p.Integer(argument)}
	}
	text, open := strings.CutPrefix(string(argument), "(")
	switch b.Open = open; {
	case by == ByScore:
		var ok bool
		if b.Score, _, ok = parseDouble(strings.TrimLeft(text, spaces)); !ok && text != "" {
			p.Fail(ReplyError("ERR min or max is not a float"))
		}
	case open || strings.HasPrefix(text, "["):
		b.Member = argument[1:]
	case text == "-":
		b.Score = math.Inf(-1)
	case text == "+":
		b.Score = math.Inf(1)
	default:
		p.Fail(ReplyError("ERR min or max not valid string range item"))
	}
	return b
}
