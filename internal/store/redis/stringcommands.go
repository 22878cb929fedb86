package redis

import (
	"math"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

var stringOperations = []*execution.Operation{
	declareWrite(kindSetKey, "setKey", setString, returnsValues),
	declareWrite(kindSetKeys, "setKeys", setStrings, 0),
	declareWrite(KindTakeKey, "takeKey", takeString, returnsValues|frees),
	declareWrite(kindAppend, "append", appendString, 0),
	declareWrite(kindIncrFloat, "incrFloat", incrFloat, 0),
	declareRead(kindGetString, "getKey", getString),
	declareRead(kindDecided, "getDecision", getDecided),
}

var stringCommands = []*Command{
	data("get", 2, Reads, oneKey, planGet),
	data("mget", -2, Reads, AllKeys, planMGet),
	data("strlen", 2, Reads, oneKey, planStrLen),
	data("set", -3, Writes, oneKey, planSet),
	data("setnx", 3, Writes, oneKey, planSetNX),
	data("setex", 4, Writes, oneKey, planSetEX(inSeconds)),
	data("psetex", 4, Writes, oneKey, planSetEX(inMilliseconds)),
	data("getset", 3, Writes, oneKey, planGetSet),
	data("getdel", 2, Writes, oneKey, planGetDel),
	data("getex", -2, Writes, oneKey, planGetEX),
	data("mset", -3, Writes, keyPairs, planMSet(false, formatOK)),
	data("msetnx", -3, Writes, keyPairs, planMSet(true, formatDone)),
	data("append", 3, Writes, oneKey, planAppend),
	data("incr", 2, Writes, oneKey, planIncr(1)),
	data("incrby", 3, Writes, oneKey, planIncr(1)),
	data("decr", 2, Writes, oneKey, planIncr(-1)),
	data("decrby", 3, Writes, oneKey, planIncr(-1)),
	data("incrbyfloat", 3, Writes, oneKey, planIncrByFloat),
	data("decide", -2, Writes, oneKey, planDecide),
}

func planGet(p *Plan, a [][]byte) { addStep(p, GetString{Key: p.str(a[1])}, formatValue) }

func planMGet(p *Plan, a [][]byte) {
	p.ValuePerStep = true
	for _, key := range a[1:] {
		addStep(p, GetString{Key: p.str(key)}, formatValues)
	}
}

// formatValues writes an array with the value of each step. Another type is null, like an absent
// name.
// encodedValueBytes returns the length in RESP of the value that formatValues writes for a step.
func encodedValueBytes(r *Reply, resp3 bool) int {
	switch text := storeErrors[r.Code]; {
	case text != "" && r.Code != execution.WrongType:
		return len("-\r\n") + len(text)
	case len(r.Values) > 0:
		return resp.HeaderBytes(len(r.Values[0])) + len(r.Values[0]) + len("\r\n")
	case resp3:
		return len("_\r\n")
	}
	return len("$-1\r\n")
}

func formatValues(f *Formatter) {
	f.Array(f.left())
	for f.left() > 0 {
		if r := f.Next(); r.Code == execution.WrongType || !f.Failed(r) {
			f.value(r)
		}
	}
}

func planStrLen(p *Plan, a [][]byte) {
	addStep(p, Describe{Name: p.str(a[1])}, formatStringLength)
}

var (
	formatStringLength = formatLength("string")
	formatListLength   = formatLength("list")
)

func formatLength(class string) Format {
	return func(f *Formatter) {
		switch r := f.Next(); {
		case f.Failed(r):
		case r.Object.Type != 0 && r.Object.Type.Class() != class:
			f.Error(errWrongType)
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
	chosen string // the option; it may be repeated, but not combined with another
	unit   timeUnit
	time   []byte // nil if the option has no argument
}

// take reads the option at the start of a, and returns how many arguments it has: 0 if it is none,
// or contradicts an earlier one. bare is the command's option without an argument.
func (t *timeOptions) take(a [][]byte, bare string) (taken int) {
	if Is(a[0], bare) && (t.chosen == "" || t.chosen == bare) {
		t.chosen = bare
		return 1
	}
	for _, o := range expiryOptions {
		if Is(a[0], o.name) && len(a) > 1 && (t.chosen == "" || t.chosen == o.name) {
			t.chosen = o.name
			t.unit = o.timeUnit
			t.time = a[1]
			return 2
		}
	}
	return 0
}

// expiry returns the deadline: given by the options, for the bare option, or without any.
func (t *timeOptions) expiry(p *Plan, bare, without ExpiryMode) Expiry {
	switch {
	case t.unit.ms > 0:
		return readExpiry(p, t.unit, t.time, 1)
	case t.chosen != "":
		return Expiry{Mode: bare}
	}
	return Expiry{Mode: without}
}

func planSet(p *Plan, a [][]byte) {
	c := SetKey{Key: p.str(a[1]), Value: p.value(a[2])}
	var times timeOptions
	for a = a[3:]; len(a) > 0; {
		taken := 1
		switch {
		case Is(a[0], "nx") && c.Match.Code != operation.Present.Code:
			c.Match = operation.Missing
		case Is(a[0], "xx") && c.Match.Code != operation.Missing.Code:
			c.Match = operation.Present
		case Is(a[0], "get"):
			c.Get = true
		default:
			if taken = times.take(a, "keepttl"); taken == 0 {
				p.Fail(ErrSyntax)
				return
			}
		}
		a = a[taken:]
	}
	c.Expiry = times.expiry(p, Unchanged, Never)
	if c.Get {
		addStep(p, c, formatValue)
	} else {
		addPut(p, c, formatSet)
	}
}

// addPut adds a SetKey without Get. If HTTP could make the same write, it is encoded as there.
func addPut(p *Plan, c SetKey, f Format) {
	if c.Expiry.Mode != Never && c.Expiry.Mode != After {
		addStep(p, c, f)
		return
	}
	ttl := operation.Duration(c.Expiry.Ms)
	addStep(p, native.PutKey{Key: c.Key, Value: c.Value, Match: c.Match, TTL: ttl}, f)
}

func formatSet(f *Formatter) {
	switch r := f.Next(); {
	case f.Failed(r):
	case r.Code == execution.OK:
		f.Status("OK")
	default:
		f.Null()
	}
}

func planSetNX(p *Plan, a [][]byte) {
	addPut(p, SetKey{Key: p.str(a[1]), Value: p.value(a[2]), Match: operation.Missing}, formatDone)
}

func planSetEX(unit timeUnit) PlanFunc {
	return func(p *Plan, a [][]byte) {
		addPut(p, SetKey{Key: p.str(a[1]), Value: p.value(a[3]), Expiry: readExpiry(p, unit, a[2], 1)},
			formatOK)
	}
}

func planGetSet(p *Plan, a [][]byte) {
	addStep(p, SetKey{Key: p.str(a[1]), Value: p.value(a[2]), Get: true}, formatValue)
}

func planGetDel(p *Plan, a [][]byte) {
	addStep(p, TakeKey{Key: p.str(a[1]), Expiry: Expiry{Mode: After}}, formatValue)
}

func planGetEX(p *Plan, a [][]byte) {
	var times timeOptions
	for options := a[2:]; len(options) > 0; {
		taken := times.take(options, "persist")
		if taken == 0 {
			p.Fail(ErrSyntax)
			return
		}
		options = options[taken:]
	}
	if times.chosen == "" {
		planGet(p, a)
		return
	}
	addStep(p, TakeKey{Key: p.str(a[1]), Expiry: times.expiry(p, Never, 0)}, formatValue)
	failIf(p, a[1], keyspace.Key, ReplyWriter.Null)
}

func planMSet(ifAbsent bool, f Format) PlanFunc {
	return func(p *Plan, a [][]byte) {
		if len(a)%2 == 0 {
			p.Fail(ReplyError(WrongArity(p.Name).Error()))
		}
		c := SetKeys{IfAbsent: ifAbsent}
		for i := 1; i+1 < len(a); i += 2 {
			c.Keys, c.Values = append(c.Keys, a[i]), append(c.Values, p.value(a[i+1]))
		}
		addStep(p, c, f)
	}
}

func planAppend(p *Plan, a [][]byte) {
	addStep(p, Append{Key: p.str(a[1]), Value: p.value(a[2])}, formatSize)
}

// planIncr plans INCR and INCRBY, or with the sign -1 DECR and DECRBY.
func planIncr(sign int64) PlanFunc {
	return func(p *Plan, a [][]byte) {
		by := int64(1)
		if len(a) > 2 {
			by = p.Integer(a[2])
		}
		if by == math.MinInt64 && sign < 0 {
			p.Fail(ReplyError("ERR decrement would overflow"))
		}
		addStep(p, native.IncrKey{Key: p.str(a[1]), By: sign * by}, formatNumber)
	}
}

func formatNumber(f *Formatter) {
	if r := f.Next(); !f.Failed(r) {
		writeDecimal(f.ReplyWriter, r.Values[0])
	}
}

func planIncrByFloat(p *Plan, a [][]byte) {
	addStep(p, IncrFloat{Key: p.str(a[1]), By: a[2]}, func(f *Formatter) {
		switch r := f.Next(); {
		case r.Code == execution.NotANumber:
			f.Error("ERR value is not a valid float")
		case r.Code == execution.Overflow:
			f.Error("ERR increment would produce NaN or Infinity")
		case !f.Failed(r):
			f.value(r)
		}
	})
}

// planDecide plans DECIDE name [value].
func planDecide(p *Plan, a [][]byte) {
	switch len(a) {
	case 2:
		addStep(p, native.GetDecision{Name: p.str(a[1])}, formatValue)
	case 3:
		addStep(p, native.Decide{Name: p.str(a[1]), Value: p.value(a[2])}, formatValue)
	default:
		p.Fail(WrongArity(p.Name))
	}
}

// getRange runs GETRANGE key start end. Unlike in LRANGE, an end before the first byte stands for
// that byte.
func getRange(c *call, a [][]byte) {
	start, end := c.Integer(a[1]), c.Integer(a[2])
	value := c.text(a[0])
	if size := int64(len(value)); end < -size && (start >= 0 || start <= end) {
		end = 0
	}
	offset, count := spanOf(int64(len(value)), start, end)
	c.replyBulk(value[offset : offset+count])
}

// setRange runs SETRANGE key offset value.
func setRange(c *call, a [][]byte) {
	offset, patch := c.Integer(a[1]), a[2]
	c.expect(offset >= 0, "ERR offset is out of range")
	length := len(c.textToChange(a[0]))
	if len(patch) > 0 {
		c.expect(offset <= (maxBitOffset+1)/8-int64(len(patch)),
			"ERR string exceeds maximum allowed size (proto-max-bulk-len)")
		length = c.overwrite(a[0], int(offset), patch)
	}
	c.replyInteger(length)
}
