package webjson

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
)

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
		start, minimum := r.pos, uint64(0)
		negative := r.peek() == '-'
		if negative {
			r.pos++
			minimum = 1
		}
		var n uint64
		switch e := r.Uint(name, &n, minimum); {
		case e != nil && e.Code == gateway.CodeBadJSON:
			return e
		case e != nil || n > math.MaxInt64 && !(negative && n == 1<<63):
			return invalid("%s is %.40s; it must be a 64-bit integer, without a fraction or exponent.", name,
				r.data[start:r.pos])
		}
		if *dst = int64(n); negative {
			*dst = -*dst
		}
		return nil
	}}
}

// Fraction returns a field that holds a number from 0 to 1.
func Fraction(name string, dst *float64) Field {
	return Field{name, func(r *Reader) *gateway.Error {
		digits := r.numeral()
		var err error
		if *dst, err = strconv.ParseFloat(digits, 64); err != nil || !(*dst >= 0 && *dst <= 1) {
			return invalid("%s is %.40s; it must be a number from 0 to 1, without quotes.", name, digits)
		}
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
