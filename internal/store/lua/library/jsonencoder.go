package library

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/lua/portable"
)

// The letters of JSON's short escapes, and the bytes that they stand for.
const escapeLetters, escapedBytes = `"\/bfnrt`, "\"\\/\b\f\n\r\t"

var jsonEscapes = func() (table escapes) {
	for c := range table {
		if i := strings.IndexByte(escapedBytes, byte(c)); i >= 0 {
			table[c] = `\` + escapeLetters[i:i+1]
		} else if classes['c'].has(byte(c)) {
			table[c] = fmt.Sprintf(`\u%04x`, c)
		}
	}
	return table
}()

type jsonEncoder struct {
	buffer
	*jsonOptions
}

func jsonEncode(s *lua.State, o *jsonOptions) {
	checkOneArgument(s)
	e := jsonEncoder{newBuffer(s), o}
	e.encode(s.Arg(1), 1)
	s.Push(e.value())
}

func (e *jsonEncoder) fail(v lua.Value, reason string) {
	e.s.Errorf("Cannot serialise %s: %s", v.Type(), reason)
}

func (e *jsonEncoder) encode(v lua.Value, depth int) {
	e.s.Step(itemSteps)
	switch v.Type() {
	case lua.TypeNil, lua.TypeUserdata:
		e.write("null")
	case lua.TypeBoolean:
		e.write(strconv.FormatBool(v.Truthy()))
	case lua.TypeNumber:
		e.write(e.number(v))
	case lua.TypeString:
		text, _ := v.AsString()
		e.writeQuoted(text, &jsonEscapes)
	case lua.TypeTable:
		e.s.Step(nestingSteps)
		if depth > min(e.encodeDepth, maxNesting) {
			e.s.Errorf("Cannot serialise, excessive nesting (%d)", depth)
		}
		t, _ := v.AsTable()
		if n := e.arrayLength(t); n > 0 {
			e.array(t, n, depth)
		} else {
			e.object(t, depth)
		}
	default:
		e.fail(v, "type not supported")
	}
}

func (e *jsonEncoder) number(v lua.Value) string {
	switch x, _ := v.AsNumber(); {
	case math.Abs(x) <= math.MaxFloat64:
		if e.precision != maxJSONPrecision {
			return formatFloat(e.s, x, 'g', e.precision)
		}
	case e.encodeInvalid == off:
		e.fail(v, "must not be NaN or Inf")
	case e.encodeInvalid == asNull:
		return "null"
	case math.IsNaN(x):
		return "nan"
	}
	text, _ := e.s.ToString(v)
	return text
}

// shape returns the number of keys of t. If all keys are array indexes, length is the largest one.
// Otherwise it is 0.
func shape(s *lua.State, t *lua.Table) (keys, length int) {
	isArray := true
	for k := range s.All(t) {
		keys++
		if n, ok := k.AsNumber(); ok && n >= 1 && n == float64(portable.Int32(n)) {
			length = max(length, int(n))
		} else {
			isArray = false
		}
	}
	if !isArray {
		return keys, 0
	}
	return keys, length
}

// arrayLength returns the length of the JSON array that encodes t, or 0 if t is encoded as an
// object.
func (e *jsonEncoder) arrayLength(t *lua.Table) int {
	keys, length := shape(e.s, t)
	if e.sparseRatio == 0 || length <= max(keys*e.sparseRatio, e.sparseSafe) {
		return length
	}
	if e.sparseConvert == off {
		e.fail(t.Value(), "excessively sparse array")
	}
	return 0
}

func (e *jsonEncoder) array(t *lua.Table, length, depth int) {
	e.writeByte('[')
	for i := range length {
		if i > 0 {
			e.writeByte(',')
		}
		e.encode(e.s.GetInt(t, i+1), depth+1)
	}
	e.writeByte(']')
}

func (e *jsonEncoder) object(t *lua.Table, depth int) {
	e.writeByte('{')
	start := e.size
	for k, v := range e.s.All(t) {
		if e.size > start {
			e.writeByte(',')
		}
		name, ok := k.AsString()
		if k.Type() == lua.TypeNumber {
			name = e.number(k)
		} else if !ok {
			e.fail(k, "table key must be a number or string")
		}
		e.writeQuoted(name, &jsonEscapes)
		e.writeByte(':')
		e.encode(v, depth+1)
	}
	e.writeByte('}')
}
