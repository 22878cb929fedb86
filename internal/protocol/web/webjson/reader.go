// Package webjson parses the JSON bodies of HTTP requests strictly, and encodes responses in
// chunks.
//
// encoding/json is unsuitable for both. It accepts unknown and duplicate fields and replaces
// invalid UTF-8, which would silently drop a misspelled option or change a value. It also builds a
// whole response in memory, where escaping can make the values six times as large.
package webjson

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/base/charset"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway"
)

// Reader is a position in a JSON body. Copy it to read the same part twice.
type Reader struct {
	data []byte
	pos  int
}

// Field is one optional field of an object. Read is called with the reader at the field's value.
type Field struct {
	Name string
	Read func(*Reader) *gateway.Error
}

// byteOrderMark is written at the start of UTF-8 files by some editors.
var byteOrderMark = []byte("\ufeff")

// ReadObject reads a whole body as one object with the given fields.
func ReadObject(body []byte, fields ...Field) *gateway.Error {
	if e := charset.EncodingOf(body); e != "" {
		return gateway.Errorf(gateway.CodeBadJSON, "The body is encoded in %s, but JSON must be UTF-8: "+
			"`iconv -f %[1]s -t UTF-8` converts it.", e)
	}
	r := &Reader{data: body}
	if bytes.HasPrefix(body, byteOrderMark) {
		r.pos = len(byteOrderMark)
	}
	if e := r.Object(fields...); e != nil {
		return e
	}
	if r.skipSpace(); r.pos < len(r.data) {
		return r.syntaxError("unexpected data after the end of the object.")
	}
	return nil
}

// LooksLikeObject reports whether a body was meant to be a JSON object, in any encoding.
func LooksLikeObject(body []byte) bool {
	body = bytes.TrimSpace(bytes.TrimPrefix(body, byteOrderMark))
	return bytes.HasPrefix(body, []byte("{")) || charset.EncodingOf(body) != ""
}

func (r *Reader) syntaxError(format string, args ...any) *gateway.Error {
	return gateway.Errorf(gateway.CodeBadJSON, "Invalid JSON at byte %d: %s", r.pos+1,
		fmt.Sprintf(format, args...))
}

// explainNull returns e, the error for the value at r. If that value is null, it first replaces the
// error's detail with advice. The field parser's own message, such as "must be a number, without
// quotes", would be misleading for a null.
func (r *Reader) explainNull(e *gateway.Error, advice string) *gateway.Error {
	if bytes.HasPrefix(r.data[r.pos:], []byte("null")) {
		e.Detail = r.syntaxError("%s", advice).Detail
	}
	return e
}

// invalid returns the error for well-formed JSON with a value that is not allowed.
func invalid(format string, args ...any) *gateway.Error {
	return gateway.Errorf(gateway.CodeBadRequest, format, args...)
}

// Object reads a JSON object that may have the given fields, of which there must be at most 64. An
// unknown or duplicate field is an error.
func (r *Reader) Object(fields ...Field) *gateway.Error {
	if e := r.expect('{', "an object, such as {…}"); e != nil {
		return e
	}
	if r.skipSpace(); r.peek() == '}' {
		r.pos++
		return nil
	}
	var seen uint64 // one bit for each field
	for {
		r.skipSpace()
		start := r.pos
		name, e := r.string("a field name")
		if e != nil {
			return e
		}
		i := 0
		for i < len(fields) && fields[i].Name != string(name) {
			i++
		}
		switch {
		case i == len(fields):
			return unknownField(string(name), fields)
		case seen&(1<<i) != 0:
			r.pos = start
			return r.syntaxError("the field %s is given twice.", words.Quote(string(name)))
		}
		seen |= 1 << i
		if e := r.expect(':', "a colon"); e != nil {
			return e
		}
		if e := r.Field(fields[i]); e != nil {
			return e
		}
		if done, e := r.next('}'); done || e != nil {
			return e
		}
	}
}

// Field reads the value at r as that of the field f.
func (r *Reader) Field(f Field) *gateway.Error {
	r.skipSpace()
	value := *r
	if e := f.Read(r); e != nil {
		return value.explainNull(e, f.Name+" is null. Give it a value, or omit the field.")
	}
	return nil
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

// Array reads an array, and calls item with the reader at each of its elements. expected describes
// the array, such as "an array of objects", for the error message if the value is something else.
func (r *Reader) Array(expected string, item func() *gateway.Error) *gateway.Error {
	if e := r.expect('[', expected); e != nil {
		return e
	}
	if r.skipSpace(); r.peek() == ']' {
		r.pos++
		return nil
	}
	for {
		r.skipSpace()
		element := *r
		if e := item(); e != nil {
			return element.explainNull(e, "an element of the array is null. Give it a value, or remove it.")
		}
		if done, e := r.next(']'); done || e != nil {
			return e
		}
	}
}

// Members passes over an object, and calls visit with the name of each field and a reader at its
// value. It is for looking ahead: it checks little, so the caller must then read the object.
func (r *Reader) Members(visit func(name []byte, value Reader) *gateway.Error) *gateway.Error {
	if e := r.expect('{', "an object, such as {…}"); e != nil {
		return e
	}
	r.skipSpace()
	if r.peek() == '}' {
		r.pos++
		return nil
	}
	for {
		r.skipSpace()
		name, e := r.string("a field name")
		if e != nil {
			return e
		}
		if e := r.expect(':', "a colon"); e != nil {
			return e
		}
		if e := visit(name, *r); e != nil {
			return e
		}
		if e := r.skipValue(); e != nil {
			return e
		}
		if done, e := r.next('}'); done || e != nil {
			return e
		}
	}
}

// skipValue passes over a value of any type and depth. It checks only the value's strings.
func (r *Reader) skipValue() *gateway.Error {
	r.skipSpace()
	for depth := 0; r.pos < len(r.data); {
		c := r.peek()
		switch {
		case c == '"':
			if _, e := r.string("a string"); e != nil || depth == 0 {
				return e
			}
			continue
		case c == '{' || c == '[':
			depth++
		case depth == 0 && strings.IndexByte(",}] \t\r\n", c) >= 0:
			return nil
		case c == '}' || c == ']':
			depth--
		}
		r.pos++
	}
	return nil
}

// next consumes a comma, or the end of an object or array, and reports whether it was the end.
func (r *Reader) next(end byte) (bool, *gateway.Error) {
	r.skipSpace()
	c := r.peek()
	if c != end && c != ',' {
		return false, r.syntaxError("expected a comma or %c.", end)
	}
	r.pos++
	return c == end, nil
}

func (r *Reader) skipSpace() {
	for c := r.peek(); c == ' ' || c == '\t' || c == '\n' || c == '\r'; c = r.peek() {
		r.pos++
	}
}

// peek returns the next byte without consuming it, or 0 at the end of the input. No JSON token
// starts with a zero byte.
func (r *Reader) peek() byte {
	if r.pos == len(r.data) {
		return 0
	}
	return r.data[r.pos]
}

func (r *Reader) expect(c byte, expected string) *gateway.Error {
	if r.skipSpace(); r.peek() != c {
		return r.syntaxError("expected %s.", expected)
	}
	r.pos++
	return nil
}

func (r *Reader) boolean(field string) (bool, *gateway.Error) {
	for _, literal := range []string{"true", "false"} {
		if bytes.HasPrefix(r.data[r.pos:], []byte(literal)) {
			r.pos += len(literal)
			return literal == "true", nil
		}
	}
	return false, r.syntaxError("%s must be true or false, without quotes.", field)
}

// Uint reads an integer of at least minimum into dst. field is the name used in error messages.
func (r *Reader) Uint(field string, dst *uint64, minimum uint64) *gateway.Error {
	digits := r.numeral()
	if digits == "" {
		return r.syntaxError("%s must be a number, without quotes.", field)
	}
	n, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || n < minimum || (len(digits) > 1 && digits[0] == '0') {
		hint := ""
		if strings.ContainsAny(digits, ".eE") {
			hint = ", without a fraction or exponent"
		}
		return invalid("%s is %.40s; it must be an integer of at least %d%s.", field, digits, minimum,
			hint)
	}
	*dst = n
	return nil
}

// numeral consumes and returns all following characters that can occur in a JSON number, without
// validating them.
func (r *Reader) numeral() string {
	start := r.pos
	for isNumeral(r.peek()) {
		r.pos++
	}
	return string(r.data[start:r.pos])
}

func isNumeral(c byte) bool {
	return '0' <= c && c <= '9' || c == '-' || c == '+' || c == '.' || c == 'e' || c == 'E'
}
