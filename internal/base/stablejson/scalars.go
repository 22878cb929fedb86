package stablejson

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

var (
	numberType    = reflect.TypeFor[json.Number]()
	numberPattern = regexp.MustCompile(`^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?$`)
)

// encodeScalar appends a boolean, a number or a string. If quoted is set, it wraps that JSON in a
// string.
func (e *encoder) encodeScalar(v reflect.Value, quoted bool) error {
	start := len(e.text)
	switch {
	case v.Kind() == reflect.Bool:
		e.text = strconv.AppendBool(e.text, v.Bool())
	case v.CanInt():
		e.text = strconv.AppendInt(e.text, v.Int(), 10)
	case v.CanUint():
		e.text = strconv.AppendUint(e.text, v.Uint(), 10)
	case v.CanFloat():
		f := v.Float()
		if math.IsInf(f, 0) || math.IsNaN(f) {
			return &json.UnsupportedValueError{Value: v, Str: fmt.Sprint(f)}
		}
		e.text = appendFloat(e.text, f, v.Type().Bits())
	case v.Type() == numberType:
		number := cmp.Or(v.String(), "0")
		if !numberPattern.MatchString(number) {
			return fmt.Errorf("json: invalid number literal %q", number)
		}
		e.text = append(e.text, number...)
	case v.Kind() == reflect.String:
		e.text = appendString(e.text, v.String(), e.escapeHTML)
	default:
		return &json.UnsupportedTypeError{Type: v.Type()}
	}
	if quoted {
		e.text = appendString(e.text[:start], string(e.text[start:]), false)
	}
	return nil
}

// appendFloat appends a finite number as JavaScript prints it: with an exponent only below 1e-6 and
// from 1e21.
func appendFloat(dst []byte, f float64, bits int) []byte {
	abs := math.Abs(f)
	hasExponent := abs < 1e-6 || abs >= 1e21
	if bits == 32 {
		hasExponent = float32(abs) < 1e-6 || float32(abs) >= 1e21
	}
	if f == 0 || !hasExponent {
		return strconv.AppendFloat(dst, f, 'f', -1, bits)
	}
	dst = strconv.AppendFloat(dst, f, 'e', -1, bits)
	if n := len(dst); string(dst[n-4:n-1]) == "e-0" { // 1e-07 becomes 1e-7
		dst = append(dst[:n-2], dst[n-1])
	}
	return dst
}

// shortEscapes has the letter that follows the backslash, for each character with a short escape.
var shortEscapes = [utf8.RuneSelf]byte{
	'"': '"', '\\': '\\', '\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't',
}

// neverEscaped marks the bytes that appendString may copy without decoding them.
var neverEscaped = func() (table [256]bool) {
	for c := ' '; c < utf8.RuneSelf; c++ {
		table[c] = !strings.ContainsRune(`"\<>&`, c)
	}
	return table
}()

// appendString appends s in quotes. Each byte that is not valid UTF-8 becomes the escape \ufffd,
// while the character U+FFFD itself is not escaped.
func appendString(dst []byte, s string, escapeHTML bool) []byte {
	dst = append(dst, '"')
	copied := 0
	for i := 0; i < len(s); {
		if neverEscaped[s[i]] {
			i++
			continue
		}
		r, size := utf8.DecodeRuneInString(s[i:])
		if r < ' ' || r == '"' || r == '\\' || r == '\u2028' || r == '\u2029' ||
			r == utf8.RuneError && size == 1 || escapeHTML && (r == '<' || r == '>' || r == '&') {
			dst = appendEscape(append(dst, s[copied:i]...), r)
			copied = i + size
		}
		i += size
	}
	return append(append(dst, s[copied:]...), '"')
}

func appendEscape(dst []byte, r rune) []byte {
	if r < utf8.RuneSelf && shortEscapes[r] != 0 {
		return append(dst, '\\', shortEscapes[r])
	}
	const hex = "0123456789abcdef"
	return append(dst, '\\', 'u', hex[r>>12], hex[r>>8&15], hex[r>>4&15], hex[r&15])
}
