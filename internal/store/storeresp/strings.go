package storeresp

import (
	"math"

	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/resp"
	"github.com/drystone-store/drystone/internal/store"
)

func get(p *plan, a [][]byte) { p.step(store.GetString{Key: string(a[1])}, formatValue) }

func mget(p *plan, a [][]byte) {
	for _, key := range a[1:] {
		p.step(store.GetString{Key: string(key)}, formatValues)
	}
}

// formatValues writes an array with the value of each step. A list is null, like an absent name.
func formatValues(f *formatter) {
	f.Array(f.left())
	for f.left() > 0 {
		if r := f.next(); r.Code == store.WrongType || !f.failed(r) {
			f.value(r)
		}
	}
}

func strlen(p *plan, a [][]byte) {
	p.step(store.Describe{Name: string(a[1])}, formatStringLength)
}

var (
	formatStringLength = formatLength(false)
	formatListLength   = formatLength(true)
)

func formatLength(ofList bool) format {
	return func(f *formatter) {
		switch r := f.next(); {
		case f.failed(r):
		case r.Object.Type != 0 && (r.Object.Type == store.Stack) != ofList:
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
	if is(a[0], bare) && (t.chosen == "" || t.chosen == bare) {
		t.chosen = bare
		return 1
	}
	for _, o := range expiryOptions {
		if is(a[0], o.name) && len(a) > 1 && (t.chosen == "" || t.chosen == o.name) {
			t.chosen, t.unit, t.time = o.name, o.timeUnit, a[1]
			return 2
		}
	}
	return 0
}

// expiry returns the deadline: given by the options, for the bare option, or without any.
func (t *timeOptions) expiry(p *plan, bare, without store.ExpiryMode) store.Expiry {
	switch {
	case t.unit.ms > 0:
		return p.expiry(t.unit, t.time, 1)
	case t.chosen != "":
		return store.Expiry{Mode: bare}
	}
	return store.Expiry{Mode: without}
}

func set(p *plan, a [][]byte) {
	c := store.SetKey{Key: string(a[1]), Value: p.value(a[2])}
	var times timeOptions
	for a = a[3:]; len(a) > 0; {
		taken := 1
		switch {
		case is(a[0], "nx") && c.Match.Code != operation.Present.Code:
			c.Match = operation.Missing
		case is(a[0], "xx") && c.Match.Code != operation.Missing.Code:
			c.Match = operation.Present
		case is(a[0], "get"):
			c.Get = true
		default:
			if taken = times.take(a, "keepttl"); taken == 0 {
				p.fail(errSyntax)
				return
			}
		}
		a = a[taken:]
	}
	c.Expiry = times.expiry(p, store.Unchanged, store.Never)
	if c.Get {
		p.step(c, formatValue)
	} else {
		p.put(c, formatSet)
	}
}

// put adds a SetKey without Get. If HTTP could make the same write, it is encoded as there.
func (p *plan) put(c store.SetKey, f format) {
	if c.Expiry.Mode != store.Never && c.Expiry.Mode != store.After {
		p.step(c, f)
		return
	}
	ttl := operation.Duration(c.Expiry.Ms)
	p.step(store.PutKey{Key: c.Key, Value: c.Value, Match: c.Match, TTL: ttl}, f)
}

func formatSet(f *formatter) {
	switch r := f.next(); {
	case f.failed(r):
	case r.Code == store.OK:
		f.Status("OK")
	default:
		f.Null()
	}
}

func setnx(p *plan, a [][]byte) {
	p.put(store.SetKey{Key: string(a[1]), Value: p.value(a[2]), Match: operation.Missing}, formatDone)
}

func setex(unit timeUnit) planFunc {
	return func(p *plan, a [][]byte) {
		p.put(store.SetKey{Key: string(a[1]), Value: p.value(a[3]), Expiry: p.expiry(unit, a[2], 1)},
			formatOK)
	}
}

func getset(p *plan, a [][]byte) {
	p.step(store.SetKey{Key: string(a[1]), Value: p.value(a[2]), Get: true}, formatValue)
}

func getdel(p *plan, a [][]byte) {
	p.step(store.TakeKey{Key: string(a[1]), Expiry: store.Expiry{Mode: store.After}}, formatValue)
}

func getex(p *plan, a [][]byte) {
	var times timeOptions
	for options := a[2:]; len(options) > 0; {
		taken := times.take(options, "persist")
		if taken == 0 {
			p.fail(errSyntax)
			return
		}
		options = options[taken:]
	}
	if times.chosen == "" {
		get(p, a)
		return
	}
	p.step(store.TakeKey{Key: string(a[1]), Expiry: times.expiry(p, store.Never, 0)}, formatValue)
	p.failIf(a[1], store.Key, (*resp.Writer).Null)
}

func mset(ifAbsent bool, f format) planFunc {
	return func(p *plan, a [][]byte) {
		if len(a)%2 == 0 {
			p.fail(replyError(wrongArity(p.name).Error()))
		}
		c := store.SetKeys{IfAbsent: ifAbsent}
		for i := 1; i+1 < len(a); i += 2 {
			c.Keys, c.Values = append(c.Keys, a[i]), append(c.Values, p.value(a[i+1]))
		}
		p.step(c, f)
	}
}

func appendTo(p *plan, a [][]byte) {
	p.step(store.Append{Key: string(a[1]), Value: p.value(a[2])}, formatSize)
}

// incr plans INCR and INCRBY, or with the sign -1 DECR and DECRBY.
func incr(sign int64) planFunc {
	return func(p *plan, a [][]byte) {
		by := int64(1)
		if len(a) > 2 {
			by = p.integer(a[2])
		}
		if by == math.MinInt64 && sign < 0 {
			p.fail(replyError("ERR decrement would overflow"))
		}
		p.step(store.IncrKey{Key: string(a[1]), By: sign * by}, formatNumber)
	}
}

func formatNumber(f *formatter) {
	if r := f.next(); !f.failed(r) {
		writeDecimal(f.Writer, r.Values[0])
	}
}

func incrbyfloat(p *plan, a [][]byte) {
	p.step(store.IncrFloat{Key: string(a[1]), By: a[2]}, func(f *formatter) {
		switch r := f.next(); {
		case r.Code == store.NotANumber:
			f.Error("ERR value is not a valid float")
		case r.Code == store.Overflow:
			f.Error("ERR increment would produce NaN or Infinity")
		case !f.failed(r):
			f.value(r)
		}
	})
}

// decide plans DECIDE name [value].
func decide(p *plan, a [][]byte) {
	switch len(a) {
	case 2:
		p.step(store.GetDecision{Name: string(a[1])}, formatValue)
	case 3:
		p.step(store.Decide{Name: string(a[1]), Value: p.value(a[2])}, formatValue)
	default:
		p.fail(wrongArity(p.name))
	}
}
