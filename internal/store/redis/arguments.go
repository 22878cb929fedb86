package redis

import (
	"bytes"
	"math"
	"strconv"
	"strings"
)

// SampleCount parses the count of a random sample, which may be negative. It rejects math.MinInt64,
// whose absolute value overflows.
func (p *Parser) SampleCount(argument []byte) int64 {
	count := p.Integer(argument)
	if count == math.MinInt64 {
		p.Fail(ReplyError("ERR value is out of range, value must between -9223372036854775807 and " +
			"9223372036854775807"))
	}
	return count
}

// SourceNames parses "numkeys key [key ...]". It returns the keys, and the arguments that follow
// them.
func (p *Parser) SourceNames(a [][]byte) (names, options [][]byte) {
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

// CombineOptions parses WEIGHTS and AGGREGATE into c. It accepts WITHSCORES only if returnsResult
// is true, which means that the command returns its result instead of storing it.
func (p *Parser) CombineOptions(
	c *CombineScored, a [][]byte, returnsResult bool,
) (withScores bool) {
	for count := len(c.From); len(a) > 0 && p.Err == nil; {
		known := false
		switch {
		case len(a) > count && Is(a[0], "weights"):
			c.Weights = nil
			for _, weight := range a[1 : 1+count] {
				c.Weights = c.Weights.With(p.Score(weight, "ERR weight value is not a float"))
			}
			known = true
			a = a[1+count:]
		case len(a) > 1 && Is(a[0], "aggregate"):
			c.Aggregate, known = aggregates[Lowered(a[1])]
			a = a[2:]
		case returnsResult && Is(a[0], "withscores"):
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

// SortedRange parses the key, the bounds and the options of ZRANGE and its variants. implied and
// reverse give the order that the command's name implies, as in ZREVRANGEBYSCORE. WITHSCORES is
// valid only if returnsResult is true.
func (p *Parser) SortedRange(
	a [][]byte, implied Order, reverse, returnsResult bool,
) ReadInterval {
	q := ReadInterval{Reverse: reverse}
	isZRange := implied == ByRank && !reverse
	by := implied
	skip := int64(0)
	count := int64(-1)
	for o := a[3:]; len(o) > 0; o = o[1:] {
		switch {
		case returnsResult && Is(o[0], "withscores"):
			q.WithScores = true
		case Is(o[0], "limit") && len(o) > 2:
			skip = p.Integer(o[1])
			count = p.Integer(o[2])
			o = o[2:]
		case isZRange && !q.Reverse && Is(o[0], "rev"):
			q.Reverse = true
		case isZRange && by == ByRank && Is(o[0], "byscore"):
			by = ByScore
		case isZRange && by == ByRank && Is(o[0], "bylex"):
			by = ByMember
		default:
			p.Fail(ErrSyntax)
		}
	}
	low := a[1]
	high := a[2]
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
	q.Interval = p.Interval(a[0], by, low, high)
	q.Skip = uint64(skip)
	q.Count = uint64(count)
	return q
}

// Interval reads the two bounds of a range of a sorted set.
func (p *Parser) Interval(name []byte, by Order, low, high []byte) Interval {
	return Interval{Name: p.StringOf(name), By: by, Min: p.bound(by, low), Max: p.bound(by, high)}
}

// bound parses one end of a range of a sorted set. A leading "(" excludes the bound itself.
func (p *Parser) bound(by Order, argument []byte) (b Bound) {
	if by == ByRank {
		return Bound{Rank: p.Integer(argument)}
	}
	text, open := strings.CutPrefix(string(argument), "(")
	b.Open = open
	switch {
	case by == ByScore:
		var ok bool
		b.Score, _, ok = ParseDouble(strings.TrimLeft(text, Spaces))
		if !ok && text != "" {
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

const errInvalidID ReplyError = "ERR Invalid stream ID specified as stream command argument"

// StreamID parses a stream ID of the form "ms-seq". If the argument is only "ms", the sequence
// number is seq.
func (p *Parser) StreamID(argument []byte, seq uint64) StreamID {
	const maxBytes = 127
	if len(argument) > maxBytes {
		p.Fail(errInvalidID)
		return StreamID{}
	}
	number := func(text string) uint64 {
		n, err := strconv.ParseUint(strings.TrimPrefix(strings.TrimLeft(text, Spaces), "+"), 10, 64)
		if err != nil {
			p.Fail(errInvalidID)
		}
		return n
	}
	ms, rest, complete := strings.Cut(string(argument), "-")
	if complete {
		seq = number(rest)
	}
	return StreamID{Ms: number(ms), Seq: seq}
}

// StreamIDBound parses the lower or upper bound of a range of stream IDs. It returns the bound as
// an inclusive ID.
func (p *Parser) StreamIDBound(argument []byte, upper bool) (id StreamID) {
	text, open := bytes.CutPrefix(argument, []byte("("))
	switch {
	case Is(argument, "-"):
	case Is(argument, "+"):
		id = MaxStreamID
	case upper:
		id = p.StreamID(text, math.MaxUint64)
		if open && id == (StreamID{}) {
			p.Fail(ReplyError("ERR invalid end ID for the interval"))
		} else if open {
			id = id.previous()
		}
	default:
		id = p.StreamID(text, 0)
		if open && id == MaxStreamID {
			p.Fail(ReplyError("ERR invalid start ID for the interval"))
		} else if open {
			id = id.Next()
		}
	}
	return id
}

// TimeoutMs reads the timeout of the option BLOCK, in ms.
func (p *Parser) TimeoutMs(argument []byte) int64 {
	ms := p.IntegerAtLeast(math.MinInt64, argument, "ERR timeout is not an integer or out of range")
	if ms < 0 {
		p.Fail(ReplyError("ERR timeout is negative"))
	} else if ms == 0 || ms > ForeverMs {
		return ForeverMs
	}
	return ms
}
