package planned

import (
	"math"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

var stringCommands = []*redis.Command{
	redis.Row("get", 2, redis.Reads, redis.OneKey, planGet),
	redis.Row("mget", -2, redis.Reads, redis.AllKeys, planMGet),
	redis.Row("strlen", 2, redis.Reads, redis.OneKey, planStrLen),
	redis.Row("set", -3, redis.Writes, redis.OneKey, planSet).NotIdempotentIf(setReportsPrevious),
	redis.Row("setnx", 3, redis.Writes, redis.OneKey, planSetNX).NotIdempotent(),
	redis.Row("setex", 4, redis.Writes, redis.OneKey, planSetEX(inSeconds)),
	redis.Row("psetex", 4, redis.Writes, redis.OneKey, planSetEX(inMilliseconds)),
	redis.Row("getset", 3, redis.Writes, redis.OneKey, planGetSet).NotIdempotent(),
	redis.Row("getdel", 2, redis.Writes, redis.OneKey, planGetDel),
	redis.Row("getex", -2, redis.Writes, redis.OneKey, planGetEX),
	redis.Row("mset", -3, redis.Writes, redis.KeyPairs, planMSet(false, redis.FormatOK)),
	redis.Row("msetnx", -3, redis.Writes, redis.KeyPairs, planMSet(true, formatDone)).NotIdempotent(),
	redis.Row("append", 3, redis.Writes, redis.OneKey, planAppend).NotIdempotent(),
	redis.Row("incr", 2, redis.Writes, redis.OneKey, planIncr(1)).NotIdempotent(),
	redis.Row("incrby", 3, redis.Writes, redis.OneKey, planIncr(1)).NotIdempotent(),
	redis.Row("decr", 2, redis.Writes, redis.OneKey, planIncr(-1)).NotIdempotent(),
	redis.Row("decrby", 3, redis.Writes, redis.OneKey, planIncr(-1)).NotIdempotent(),
	redis.Row("incrbyfloat", 3, redis.Writes, redis.OneKey, planIncrByFloat).NotIdempotent(),
	redis.Row("decide", -2, redis.Writes, redis.OneKey, planDecide),
}

func planGet(p *redis.Plan, a [][]byte) {
	redis.AddStep(p, redis.GetString{Key: p.StringOf(a[1])}, formatValue)
}

func planMGet(p *redis.Plan, a [][]byte) {
	p.ValuePerStep = true
	for _, key := range a[1:] {
		redis.AddStep(p, redis.GetString{Key: p.StringOf(key)}, formatValues)
	}
}

// formatValues writes an array with the value of each step. It writes null for a name that is
// absent or is not a string.
func formatValues(f *redis.Formatter) {
	f.Array(f.Left())
	for f.Left() > 0 {
		if r := f.Next(); r.Code == execution.WrongType || !f.Failed(r) {
			f.Value(r)
		}
	}
}

func planStrLen(p *redis.Plan, a [][]byte) {
	redis.AddStep(p, redis.Describe{Name: p.StringOf(a[1])}, formatStringLength)
}

var (
	formatStringLength = formatLength("string")
	formatListLength   = formatLength("list")
)

func formatLength(class string) redis.Format {
	return func(f *redis.Formatter) {
		switch r := f.Next(); {
		case f.Failed(r):
		case r.Object.Type != 0 && r.Object.Type.Class() != class:
			f.Error(redis.ErrWrongType)
		default:
			f.Integer(int64(r.Size))
		}
	}
}

var expiryOptions = []struct {
	name string
	timeUnit
}{{"ex", inSeconds}, {"px", inMilliseconds}, {"exat", atSecond}, {"pxat", atMillisecond}}

// timeOptions collects the option of SET or GETEX that gives the deadline.
type timeOptions struct {
	chosen string // the option's name; it may be repeated, but not combined with another
	unit   timeUnit
	time   []byte // nil if the option has no argument
}

// take parses the expiry option at the start of a, and returns the number of arguments that it has
// consumed. It returns 0 if a does not begin with such an option, or if the option conflicts with
// an earlier one. bare names the command's expiry option that takes no argument: KEEPTTL or
// PERSIST.
func (t *timeOptions) take(a [][]byte, bare string) (taken int) {
	if redis.Is(a[0], bare) && (t.chosen == "" || t.chosen == bare) {
		t.chosen = bare
		return 1
	}
	for _, o := range expiryOptions {
		if redis.Is(a[0], o.name) && len(a) > 1 && (t.chosen == "" || t.chosen == o.name) {
			t.chosen = o.name
			t.unit = o.timeUnit
			t.time = a[1]
			return 2
		}
	}
	return 0
}

// expiry returns the Expiry that the options specify. The parameter bare is the mode to use for the
// option that takes no argument (KEEPTTL or PERSIST). The parameter without is the mode to use if
// no option was given.
func (t *timeOptions) expiry(p *redis.Plan, bare, without redis.ExpiryMode) redis.Expiry {
	switch {
	case t.unit.ms > 0:
		return readExpiry(p, t.unit, t.time, 1)
	case t.chosen != "":
		return redis.Expiry{Mode: bare}
	}
	return redis.Expiry{Mode: without}
}

func planSet(p *redis.Plan, a [][]byte) {
	c := redis.SetKey{Key: p.StringOf(a[1]), Value: p.StoredValue(a[2])}
	var times timeOptions
	for a = a[3:]; len(a) > 0; {
		taken := 1
		switch {
		case redis.Is(a[0], "nx") && c.Match.Code != operation.Present.Code:
			c.Match = operation.Missing
		case redis.Is(a[0], "xx") && c.Match.Code != operation.Missing.Code:
			c.Match = operation.Present
		case redis.Is(a[0], "get"):
			c.Get = true
		default:
			if taken = times.take(a, "keepttl"); taken == 0 {
				p.Fail(redis.ErrSyntax)
				return
			}
		}
		a = a[taken:]
	}
	c.Expiry = times.expiry(p, redis.Unchanged, redis.Never)
	if c.Get {
		redis.AddStep(p, c, formatValue)
	} else {
		addPut(p, c, formatSet)
	}
}

// addPut adds a step for c, which must not have Get set. If the HTTP API can express the same
// write, addPut uses that API's operation, native.PutKey.
func addPut(p *redis.Plan, c redis.SetKey, f redis.Format) {
	if c.Expiry.Mode != redis.Never && c.Expiry.Mode != redis.After {
		redis.AddStep(p, c, f)
		return
	}
	ttl := operation.Duration(c.Expiry.Ms)
	redis.AddStep(p, native.PutKey{Key: c.Key, Value: c.Value, Match: c.Match, TTL: ttl}, f)
}

func formatSet(f *redis.Formatter) {
	switch r := f.Next(); {
	case f.Failed(r):
	case r.Code == execution.OK:
		f.Status("OK")
	default:
		f.Null()
	}
}

func planSetNX(p *redis.Plan, a [][]byte) {
	addPut(p, redis.SetKey{
		Key: p.StringOf(a[1]), Value: p.StoredValue(a[2]), Match: operation.Missing,
	}, formatDone)
}

func planSetEX(unit timeUnit) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		addPut(p, redis.SetKey{
			Key: p.StringOf(a[1]), Value: p.StoredValue(a[3]), Expiry: readExpiry(p, unit, a[2], 1),
		},
			redis.FormatOK)
	}
}

func planGetSet(p *redis.Plan, a [][]byte) {
	redis.AddStep(p, redis.SetKey{Key: p.StringOf(a[1]), Value: p.StoredValue(a[2]), Get: true},
		formatValue)
}

func planGetDel(p *redis.Plan, a [][]byte) {
	redis.AddStep(p, redis.TakeKey{Key: p.StringOf(a[1]), Expiry: redis.Expiry{Mode: redis.After}},
		formatValue)
}

func planGetEX(p *redis.Plan, a [][]byte) {
	var times timeOptions
	for options := a[2:]; len(options) > 0; {
		taken := times.take(options, "persist")
		if taken == 0 {
			p.Fail(redis.ErrSyntax)
			return
		}
		options = options[taken:]
	}
	if times.chosen == "" {
		planGet(p, a)
		return
	}
	redis.AddStep(p, redis.TakeKey{Key: p.StringOf(a[1]), Expiry: times.expiry(p, redis.Never, 0)},
		formatValue)
	failIf(p, a[1], keyspace.Key, redis.ReplyWriter.Null)
}

func planMSet(ifAbsent bool, f redis.Format) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		if len(a)%2 == 0 {
			p.Fail(redis.ReplyError(redis.WrongArity(p.Name).Error()))
		}
		c := redis.SetKeys{IfAbsent: ifAbsent}
		for i := 1; i+1 < len(a); i += 2 {
			c.Keys, c.Values = append(c.Keys, a[i]), append(c.Values, p.StoredValue(a[i+1]))
		}
		redis.AddStep(p, c, f)
	}
}

func planAppend(p *redis.Plan, a [][]byte) {
	redis.AddStep(p, redis.Append{Key: p.StringOf(a[1]), Value: p.StoredValue(a[2])}, formatSize)
}

// planIncr plans INCR and INCRBY if sign is 1, and DECR and DECRBY if sign is -1.
func planIncr(sign int64) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		by := int64(1)
		if len(a) > 2 {
			by = p.Integer(a[2])
		}
		if by == math.MinInt64 && sign < 0 {
			p.Fail(redis.ReplyError("ERR decrement would overflow"))
		}
		redis.AddStep(p, native.IncrKey{Key: p.StringOf(a[1]), By: sign * by}, formatNumber)
	}
}

func formatNumber(f *redis.Formatter) {
	if r := f.Next(); !f.Failed(r) {
		redis.WriteDecimal(f.ReplyWriter, r.Values[0])
	}
}

func planIncrByFloat(p *redis.Plan, a [][]byte) {
	redis.AddStep(p, redis.IncrFloat{Key: p.StringOf(a[1]), By: a[2]}, func(f *redis.Formatter) {
		switch r := f.Next(); {
		case r.Code == execution.NotANumber:
			f.Error("ERR value is not a valid float")
		case r.Code == execution.Overflow:
			f.Error("ERR increment would produce NaN or Infinity")
		case !f.Failed(r):
			f.Value(r)
		}
	})
}

// planDecide plans DECIDE name [value].
func planDecide(p *redis.Plan, a [][]byte) {
	switch len(a) {
	case 2:
		redis.AddStep(p, native.GetDecision{Name: p.StringOf(a[1])}, formatValue)
	case 3:
		redis.AddStep(p, native.Decide{Name: p.StringOf(a[1]), Value: p.StoredValue(a[2])}, formatValue)
	default:
		p.Fail(redis.WrongArity(p.Name))
	}
}
