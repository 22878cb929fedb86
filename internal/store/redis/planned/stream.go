package planned

import (
	"bytes"
	"math"
	"slices"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

var streamCommands = []*redis.Command{
	redis.Row("xadd", -5, redis.Writes, redis.OneKey, planXAdd).NotIdempotent(),
	redis.Row("xtrim", -4, redis.Writes, redis.OneKey, planXTrim),
	redis.Row("xdel", -3, redis.Writes, redis.OneKey, planXDel),
	redis.Row("xlen", 2, redis.Reads, redis.OneKey, planCountMembers(keyspace.Stream)),
	redis.Row("xrange", -4, redis.Reads, redis.OneKey, planXRange(false)),
	redis.Row("xrevrange", -4, redis.Reads, redis.OneKey, planXRange(true)),
	redis.Row("xread", -4, redis.Reads|redis.Blocking, redis.NoKeys, planXRead).
		WithKeys(keysAfterStreams),
}

// trimOptions collects the options that XADD and XTRIM share.
type trimOptions struct {
	redis.Retention
	hasLimit bool
}

// read parses the trim option at the start of a. It returns the number of arguments that it has
// consumed, or 0 if a does not begin with such an option.
func (o *trimOptions) read(p *redis.Plan, a [][]byte) (taken int) {
	switch {
	case len(a) < 2:
		return 0
	case redis.Is(a[0], "limit"):
		o.Limit, o.hasLimit = readUnsigned(p, "LIMIT", a[1]), true
		return 2
	case !redis.Is(a[0], "maxlen") && !redis.Is(a[0], "minid"):
		return 0
	case o.Keep != redis.KeepAll:
		p.Fail(redis.ReplyError("ERR syntax error, MAXLEN and MINID options at the same time are not " +
			"compatible"))
	}
	if taken = 2; len(a) > 2 && (redis.Is(a[1], "~") || redis.Is(a[1], "=")) {
		o.Approximate, taken = redis.Is(a[1], "~"), 3
	}
	if redis.Is(a[0], "maxlen") {
		o.Keep, o.MaxLen = redis.KeepNewest, readUnsigned(p, "MAXLEN", a[taken-1])
	} else {
		o.Keep, o.MinID = redis.KeepFromID, p.StreamID(a[taken-1], 0)
	}
	return taken
}

func readUnsigned(p *redis.Plan, option string, argument []byte) uint64 {
	n := p.Integer(argument)
	if n < 0 {
		p.Fail(redis.ReplyError("ERR The " + option + " argument must be >= 0."))
	}
	return uint64(n)
}

// check fails the plan if the options conflict, or if required is set and they have neither MAXLEN
// nor MINID. It returns the resulting Retention.
func (o *trimOptions) check(p *redis.Plan, required bool) redis.Retention {
	switch {
	case o.Keep == redis.KeepAll && o.Limit > 0:
		p.Fail(redis.ReplyError("ERR syntax error, LIMIT cannot be used without specifying a trimming " +
			"strategy"))
	case o.Keep == redis.KeepAll && required:
		p.Fail(redis.ReplyError("ERR syntax error, XTRIM must be called with a trimming strategy"))
	case o.hasLimit && !o.Approximate:
		p.Fail(redis.ReplyError("ERR syntax error, LIMIT cannot be used without the special ~ option"))
	case o.Approximate && !o.hasLimit:
		o.Limit = 100 * redis.BlockEntries
	}
	return o.Retention
}

// planXAdd plans XADD key [NOMKSTREAM] [MAXLEN|MINID [=|~] threshold [LIMIT count]] id field value…
func planXAdd(p *redis.Plan, a [][]byte) {
	c, options := redis.AddEntry{TrimStream: redis.TrimStream{Name: p.StringOf(a[1])}}, trimOptions{}
	for a = a[2:]; len(a) > 0; {
		if taken := options.read(p, a); taken > 0 {
			a = a[taken:]
		} else if redis.Is(a[0], "nomkstream") {
			c.MustExist, a = true, a[1:]
		} else {
			c.ID, c.Generate = readNewID(p, a[0])
			c.Values, a = a[1:], nil
		}
	}
	if c.Retention = options.check(p, false); len(c.Values) == 0 || len(c.Values)%2 != 0 {
		p.Fail(redis.ReplyError(redis.WrongArity(p.Name).Error()))
	} else if c.Generate == redis.GenerateNothing && c.ID == (redis.StreamID{}) {
		p.Fail(redis.ReplyError("ERR The ID specified in XADD must be greater than 0-0"))
	}
	for _, value := range c.Values {
		p.StoredValue(value)
	}
	redis.AddStep(p, c, formatNewID)
}

func readNewID(p *redis.Plan, argument []byte) (redis.StreamID, redis.Generate) {
	if redis.Is(argument, "*") {
		return redis.StreamID{}, redis.GenerateID
	} else if ms, seq, _ := bytes.Cut(argument, []byte("-")); redis.Is(seq, "*") {
		return p.StreamID(ms, 0), redis.GenerateSeq
	}
	return p.StreamID(argument, 0), redis.GenerateNothing
}

func formatNewID(f *redis.Formatter) {
	switch r := f.Next(); {
	case r.Code == execution.Overflow:
		f.Error("ERR The stream has exhausted the last possible ID, unable to add more items")
	case r.Code == execution.OutOfRange:
		f.Error("ERR The ID specified in XADD is equal or smaller than the target stream top item")
	case !f.Failed(r):
		f.Value(r)
	}
}

func planXTrim(p *redis.Plan, a [][]byte) {
	var options trimOptions
	for o := a[2:]; len(o) > 0 && p.Err == nil; {
		taken := options.read(p, o)
		if o = o[taken:]; taken == 0 {
			p.Fail(redis.ErrSyntax)
		}
	}
	redis.AddStep(p, redis.TrimStream{Name: p.StringOf(a[1]), Retention: options.check(p, true)},
		formatSize)
}

func planXDel(p *redis.Plan, a [][]byte) {
	c := redis.DeleteMembers{Typed: redis.Typed{Name: p.StringOf(a[1]), Type: keyspace.Stream}}
	for _, id := range a[2:] {
		c.Members = append(c.Members, []byte(p.StreamID(id, 0).Member()))
	}
	redis.AddStep(p, c, formatSize)
	failIf(p, a[1], keyspace.Stream, func(w redis.ReplyWriter) { w.Integer(0) })
}

func planXRange(reverse bool) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		q := redis.ReadEntries{Name: p.StringOf(a[1]), Reverse: reverse}
		low := a[2]
		high := a[3]
		if reverse {
			low, high = high, low
		}
		q.Min = p.StreamIDBound(low, false)
		q.Max = p.StreamIDBound(high, true)
		q.Count = math.MaxUint64
		for o := range slices.Chunk(a[4:], 2) {
			if len(o) == 2 && redis.Is(o[0], "count") {
				q.Count = uint64(max(p.Integer(o[1]), 0))
			} else {
				p.Fail(redis.ErrSyntax)
			}
		}
		redis.AddStep(p, q, func(f *redis.Formatter) {
			if r := f.Next(); r.Code == execution.OK && q.Count == 0 {
				f.NullArray()
			} else if !f.Failed(r) {
				f.ElementArray(redis.WriteEntry)
			}
		})
	}
}
