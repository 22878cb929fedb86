package webjson

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
)

// invalid returns the error for well-formed JSON with a value that is not allowed.
func invalid(format string, args ...any) *gateway.Error {
	return gateway.Errorf(gateway.CodeBadRequest, format, args...)
}

func unknownField(name string, fields []Field) *gateway.Error {
	valid := "this object has no fields"
	if len(fields) > 0 {
		var names []string
		for _, f := range fields {
			names = append(names, f.Name)
		}
		valid = "this object accepts " + words.List(names)
	}
	return gateway.Errorf(gateway.CodeUnknownField, "Unknown field %s; %s.", words.Quote(name), valid)
}

// String returns a field that holds a string.
func String(name string, dst *string) Field {
	return Field{name, func(r *Reader) *gateway.Error {
		s, e := r.string("a string")
		*dst = string(s)
		return e
	}}
}

// SingleString returns a field that holds one string. It stores the string as a one-element slice,
// so that a SingleString field and a Strings field can write to the same variable.
func SingleString(name string, dst *[][]byte) Field {
	return Field{name, func(r *Reader) *gateway.Error {
		s, e := r.storedValue()
		*dst = [][]byte{s}
		return e
	}}
}

// Strings returns a field that holds an array of at most limit strings.
func Strings(name string, dst *[][]byte, limit int) Field {
	return Field{name, func(r *Reader) *gateway.Error {
		*dst = [][]byte{}
		return r.Array(`an array of strings, such as ["10"]`, func() *gateway.Error {
			if len(*dst) == limit {
				return TooManyValues(limit)
			}
			s, e := r.storedValue()
			*dst = append(*dst, s)
			return e
		})
	}}
}

// storedValue reads a string that is a value for the store. A client may well send a job as an
// object instead, so the error for that shows the form that works.
func (r *Reader) storedValue() ([]byte, *gateway.Error) {
	if r.peek() == '{' {
		return nil, r.syntaxError(`expected a string in double quotes. To store an object, encode ` +
			`it as a string, such as "{\"id\":7}".`)
	}
	return r.string("a string")
}

// DecodeBase64 decodes each of the values from base64, in place.
func DecodeBase64(values [][]byte) *gateway.Error {
	for i, v := range values {
		out := make([]byte, base64.StdEncoding.DecodedLen(len(v)))
		n, err := base64.StdEncoding.Strict().Decode(out, v)
		if err != nil || bytes.ContainsAny(v, "\r\n") { // Decode silently skips line breaks
			return invalid("values[%d] is not valid base64: use the alphabet with + and /, padding with "+
				"=, and no line breaks.", i)
		}
		values[i] = out[:n]
	}
	return nil
}

// TooManyValues returns the error for a request with more than limit values.
func TooManyValues(limit int) *gateway.Error {
	e := gateway.Errorf(api.CodeValueTooLarge, "One request may have at most %d values.", limit)
	e.Next = "Send the values in several requests. No setting raises this limit."
	return e
}

// OneOf returns a field that holds one of the choices, in any letter case. An empty string, which
// often comes from an unset shell variable, is only accepted if it is a choice.
func OneOf(name string, dst *string, choices ...string) Field {
	return Field{name, func(r *Reader) *gateway.Error {
		s, e := r.string("a string")
		if e != nil {
			return e
		}
		for _, choice := range choices {
			if words.Keyword(choice) == words.Keyword(string(s)) {
				*dst = choice
				return nil
			}
		}
		named := slices.DeleteFunc(slices.Clone(choices), func(c string) bool { return c == "" })
		return invalid("%s is %s; it must be %s, or omitted.", name, words.Quote(string(s)),
			strings.Join(named, ", "))
	}}
}

// Uint returns a field that holds an integer of at least minimum.
func Uint(name string, dst *uint64, minimum uint64) Field {
	return Field{name, func(r *Reader) *gateway.Error { return r.Uint(name, dst, minimum) }}
}

// Uint reads an integer of at least minimum into dst. field is the name used in error messages.
func (r *Reader) Uint(field string, dst *uint64, minimum uint64) *gateway.Error {
	digits, ok := r.number()
	if len(digits) == 0 {
		return r.syntaxError("%s must be a number, without quotes.", field)
	}
	n, err := strconv.ParseUint(string(digits), 10, 64)
	if !ok || err != nil || n < minimum {
		hint := ""
		if bytes.ContainsAny(digits, ".eE") {
			hint = ", without a fraction or exponent"
		}
		return invalid("%s is %.40s; it must be an integer of at least %d%s.", field, digits, minimum,
			hint)
	}
	*dst = n
	return nil
}

// Uints returns a field that holds an array of at most limit positive integers.
func Uints(name string, dst *[]uint64, limit int) Field {
	return Field{name, func(r *Reader) *gateway.Error {
		*dst = []uint64{}
		return r.Array("an array of numbers for "+name+", such as [1,2]", func() *gateway.Error {
			if len(*dst) == limit {
				return invalid("%s has too many numbers; the limit is %d.", name, limit)
			}
			*dst = append(*dst, 0)
			return r.Uint("a number in "+name, &(*dst)[len(*dst)-1], 1)
		})
	}}
}

// Int returns a field that holds a signed 64-bit integer.
func Int(name string, dst *int64) Field {
	return Field{name, func(r *Reader) *gateway.Error {
		digits, ok := r.number()
		if len(digits) == 0 {
			return r.syntaxError("%s must be a number, without quotes.", name)
		}
		n, err := strconv.ParseInt(string(digits), 10, 64)
		if !ok || err != nil || string(digits) == "-0" {
			return invalid("%s is %.40s; it must be a 64-bit integer, without a fraction or exponent.", name,
				digits)
		}
		*dst = n
		return nil
	}}
}

// Fraction returns a field that holds a number from 0 to 1.
func Fraction(name string, dst *float64) Field {
	return Field{name, func(r *Reader) *gateway.Error {
		digits, ok := r.number()
		n, err := strconv.ParseFloat(string(digits), 64)
		if !ok || err != nil || n < 0 || n > 1 {
			return invalid("%s is %.40s; it must be a number from 0 to 1, such as 0.5, without quotes.",
				name, digits)
		}
		*dst = n
		return nil
	}}
}

// Bool returns a field that holds true or false.
func Bool(name string, dst *bool) Field {
	return Field{name, func(r *Reader) (e *gateway.Error) {
		*dst, e = r.boolean(name)
		return e
	}}
}

// Not returns a boolean field like Bool, but stores the opposite of the JSON value in dst.
func Not(name string, dst *bool) Field {
	return Field{name, func(r *Reader) *gateway.Error {
		value, e := r.boolean(name)
		*dst = !value
		return e
	}}
}

// Duration returns a field that holds a positive duration such as "30s", which it stores in
// milliseconds.
func Duration(name string, ms *uint64) Field {
	return Field{name, func(r *Reader) *gateway.Error {
		s, e := r.string(`a duration, such as "30s",`)
		d, ok := jsonvalue.ParseDuration(string(s))
		if e == nil && (!ok || d <= 0) {
			e = invalid(`%s is %s; it must be a positive duration, such as "30s" or "30" (seconds).`, name,
				words.Quote(string(s)))
		}
		*ms = uint64(max(1, d/time.Millisecond))
		return e
	}}
}
