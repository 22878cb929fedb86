// Package webjson parses the JSON bodies of HTTP requests strictly, and encodes responses in
// chunks. Package jsontext reads the tokens and escapes the strings.
//
// Unmarshalling into a struct would not do, because the valid fields are known only at run time,
// and an error must list them. Marshalling would build a whole response in memory, where escaping
// can make the values six times as large.
package webjson

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/charset"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway"
)

// Reader is a position in a JSON body. It is valid only during the call that it is passed to.
type Reader struct {
	decoder jsontext.Decoder
	input   bytes.Buffer // the decoder reads a Buffer without copying it
	body    []byte
	start   int // the offset in body at which input begins
	pos     int // the offset in body of the token that is read next, or was read last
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
	r := newReader(body, len(body)-len(bytes.TrimPrefix(body, byteOrderMark)))
	defer r.release()
	if e := r.Object(fields...); e != nil {
		return e
	}
	r.locate(noDelimiter)
	if r.pos < len(body) {
		return r.syntaxError("unexpected data after the end of the object.")
	}
	return nil
}

// LooksLikeObject reports whether a body was meant to be a JSON object, in any encoding.
func LooksLikeObject(body []byte) bool {
	body = bytes.TrimSpace(bytes.TrimPrefix(body, byteOrderMark))
	return bytes.HasPrefix(body, []byte("{")) || charset.EncodingOf(body) != ""
}

var readers = sync.Pool{New: func() any {
	r := new(Reader)
	r.reset()
	return r
}}

// newReader returns a reader at the given offset of body. The caller must release it.
func newReader(body []byte, start int) *Reader {
	r := readers.Get().(*Reader)
	r.input = *bytes.NewBuffer(body[start:])
	r.body, r.start = body, start
	r.locate(noDelimiter)
	return r
}

func (r *Reader) release() {
	r.reset()
	readers.Put(r)
}

// reset drops the references to the body, which the pool would otherwise keep alive.
func (r *Reader) reset() {
	r.input, r.body = bytes.Buffer{}, nil
	// Object finds a duplicate by the field's index, which is faster than comparing names.
	r.decoder.Reset(&r.input, jsontext.AllowDuplicateNames(true))
}

// Object reads a JSON object that may have the given fields, of which there must be at most 64. An
// unknown or duplicate field is an error.
func (r *Reader) Object(fields ...Field) *gateway.Error {
	var seen uint64 // one bit for each field
	return r.members(func(name []byte) *gateway.Error {
		i := slices.IndexFunc(fields, func(f Field) bool { return f.Name == string(name) })
		switch {
		case i < 0:
			return unknownField(string(name), fields)
		case seen&(1<<i) != 0:
			return r.syntaxError("the field %s is given twice.", words.Quote(string(name)))
		}
		seen |= 1 << i
		return r.Field(fields[i])
	})
}

// Field reads the value that follows a field's name as the value of f.
func (r *Reader) Field(f Field) *gateway.Error {
	if !r.locate(':') {
		return r.syntaxError("expected a colon.")
	}
	start := r.pos
	if e := f.Read(r); e != nil {
		return r.explainNull(e, start, f.Name+" is null. Give it a value, or omit the field.")
	}
	return nil
}

// Array reads an array, and calls item with the reader at each of its elements. expected describes
// the array, such as "an array of objects", for the error message if the value is something else.
func (r *Reader) Array(expected string, item func() *gateway.Error) *gateway.Error {
	return r.elements('[', ']', expected, func() *gateway.Error {
		start := r.pos
		if e := item(); e != nil {
			return r.explainNull(e, start,
				"an element of the array is null. Give it a value, or remove it.")
		}
		return nil
	})
}

// LookAhead passes over the object at r without moving r, and calls visit with the name of each
// field until isDone reports true. visit may read the field's value with ahead.Field. LookAhead
// checks only the syntax of the part that it passes, so the caller must then read the object.
func (r *Reader) LookAhead(
	visit func(name []byte, ahead *Reader) *gateway.Error, isDone func() bool,
) *gateway.Error {
	ahead := newReader(r.body, r.pos)
	defer ahead.release()
	e := ahead.members(func(name []byte) *gateway.Error {
		before := ahead.pos
		switch e := visit(name, ahead); {
		case e != nil:
			return e
		case isDone():
			return errDone
		case ahead.pos != before:
			return nil
		}
		return ahead.skipValue()
	})
	if e == errDone {
		return nil
	}
	return e
}

// maxSkippedDepth is more than any valid field has. The decoder allows 10,000 levels, for which a
// small body would cost megabytes of stack, or a long path in the decoder's error.
const maxSkippedDepth = 32

func (r *Reader) skipValue() *gateway.Error {
	outer := r.decoder.StackDepth()
	for {
		if _, err := r.decoder.ReadToken(); err != nil {
			return r.decodingError(err)
		}
		switch depth := r.decoder.StackDepth() - outer; {
		case depth == 0:
			return nil
		case depth > maxSkippedDepth:
			return r.syntaxError("the field's value has more than %d levels of nesting.", maxSkippedDepth)
		}
	}
}

// errDone ends the loop of LookAhead.
var errDone = new(gateway.Error)

// members reads an object, and calls member after each name. member must read the value.
func (r *Reader) members(member func(name []byte) *gateway.Error) *gateway.Error {
	return r.elements('{', '}', "an object, such as {…}", func() *gateway.Error {
		name, e := r.string("a field name")
		if e != nil {
			return e
		}
		return member(name)
	})
}

// elements reads an object or an array, and calls element with the reader at each member or item.
func (r *Reader) elements(
	begin, end jsontext.Kind, expected string, element func() *gateway.Error,
) *gateway.Error {
	if r.peek() != byte(begin) {
		return r.syntaxError("expected %s.", expected)
	}
	if _, err := r.decoder.ReadToken(); err != nil {
		return r.decodingError(err)
	}
	for delimiter := noDelimiter; r.decoder.PeekKind() != end; delimiter = ',' {
		if !r.locate(delimiter) {
			return r.syntaxError("expected a comma or %c.", end)
		}
		if e := element(); e != nil {
			return e
		}
	}
	_, err := r.decoder.ReadToken()
	return r.decodingError(err)
}

// string reads a string, which must be valid Unicode. The result may alias the body.
func (r *Reader) string(expected string) ([]byte, *gateway.Error) {
	if r.peek() != '"' {
		return nil, r.syntaxError("expected %s in double quotes.", expected)
	}
	quoted, err := r.decoder.ReadValue()
	if err != nil {
		return nil, r.decodingError(err)
	}
	if bytes.IndexByte(quoted, '\\') >= 0 {
		s, _ := jsontext.AppendUnquote(nil, quoted) // the decoder has validated the string
		return s, nil
	}
	return slices.Clip(r.body[r.pos+1 : r.pos+len(quoted)-1]), nil
}

func (r *Reader) boolean(field string) (bool, *gateway.Error) {
	token, _ := r.decoder.ReadToken() // after an error, the token has neither kind
	if token.Kind() != jsontext.KindTrue && token.Kind() != jsontext.KindFalse {
		return false, r.syntaxError("%s must be true or false, without quotes.", field)
	}
	return token.Bool(), nil
}

// number reads a number, and returns its text. If the value is not a valid number, ok is false, and
// text is the part that looks like one, such as 007 or +1, for the error message.
func (r *Reader) number() (text []byte, ok bool) {
	rest := r.body[r.pos:]
	text = rest[:len(rest)-len(bytes.TrimLeft(rest, "0123456789+-.eE"))]
	value, err := r.decoder.ReadValue()
	return text, err == nil && len(value) == len(text)
}

const noDelimiter byte = 0

// locate sets r.pos to the next token, and reports whether delimiter precedes it. The decoder has
// no such offset, and treats a missing delimiter as a fault of the value that follows.
func (r *Reader) locate(delimiter byte) bool {
	r.pos = r.start + int(r.decoder.InputOffset())
	r.skipSpace()
	if delimiter == noDelimiter || r.peek() != delimiter {
		return delimiter == noDelimiter
	}
	r.pos++
	r.skipSpace()
	return true
}

func (r *Reader) skipSpace() {
	for c := r.peek(); c == ' ' || c == '\t' || c == '\n' || c == '\r'; c = r.peek() {
		r.pos++
	}
}

// peek returns the byte at r.pos, or 0 at the end of the body. No token starts with a zero byte.
func (r *Reader) peek() byte {
	if r.pos == len(r.body) {
		return 0
	}
	return r.body[r.pos]
}

// syntaxError returns the error for malformed JSON at r.pos.
func (r *Reader) syntaxError(format string, args ...any) *gateway.Error {
	return gateway.Errorf(gateway.CodeBadJSON, "Invalid JSON at byte %d: %s", r.pos+1,
		fmt.Sprintf(format, args...))
}

// decodingError converts an error of the decoder, and adds the fix where it is not obvious. It
// returns nil for nil.
func (r *Reader) decodingError(err error) *gateway.Error {
	if err == nil {
		return nil
	}
	inString := r.peek() == '"'
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		r.pos, err = r.start+int(syntax.ByteOffset), syntax.Err
	}
	switch char, size := utf8.DecodeRune(r.body[r.pos:]); {
	case inString && errors.Is(err, io.ErrUnexpectedEOF):
		return r.syntaxError("unterminated string.")
	case inString && char < ' ':
		return r.syntaxError("a control character must be escaped as \\u%04x.", char)
	case char == utf8.RuneError && size == 1:
		return r.syntaxError("the text is not valid UTF-8: %+q. If it is Latin-1, convert it with "+
			"`iconv -f LATIN1 -t UTF-8`. Send binary data in base64, with \"encoding\":\"base64\" for "+
			"values or \"name_encoding\":\"base64\" for names.", r.body[max(0, r.pos-20):r.pos+1])
	}
	return r.syntaxError("%v.", err)
}

// explainNull returns e, the error for the value at the offset start. If that value is null, it
// first replaces the error's detail with advice. The field parser's own message, such as "must be a
// number, without quotes", would be misleading for a null.
func (r *Reader) explainNull(e *gateway.Error, start int, advice string) *gateway.Error {
	if bytes.HasPrefix(r.body[start:], []byte("null")) {
		r.pos = start
		e.Detail = r.syntaxError("%s", advice).Detail
	}
	return e
}
