package webjson

import (
	"bytes"
	"encoding/base64"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/gateway"
)

// string reads a string, which must be valid Unicode. The result may alias the body.
func (r *Reader) string(expected string) ([]byte, *gateway.Error) {
	if r.peek() != '"' {
		return nil, r.syntaxError("expected %s in double quotes.", expected)
	}
	r.pos++
	var unescaped []byte // the decoded text before offset start; nil until the first backslash
	for start := r.pos; r.pos < len(r.data); {
		switch c := r.data[r.pos]; {
		case c == '"':
			s := r.data[start:r.pos:r.pos]
			if unescaped != nil {
				s = append(unescaped, s...)
			}
			if !utf8.Valid(s) {
				return nil, r.syntaxError("the string that ends at this byte is not valid UTF-8: %.60s. If "+
					"it is Latin-1, convert it with `iconv -f LATIN1 -t UTF-8`. Send binary data in base64, with "+
					"\"encoding\":\"base64\" for values or \"name_encoding\":\"base64\" for names.",
					strconv.QuoteToASCII(string(s)))
			}
			r.pos++
			return s, nil
		case c == '\\':
			unescaped = append(unescaped, r.data[start:r.pos]...)
			char, e := r.escape()
			if e != nil {
				return nil, e
			}
			unescaped, start = utf8.AppendRune(unescaped, char), r.pos
		case c < ' ':
			return nil, r.syntaxError("a control character must be escaped as \\u%04x.", c)
		default:
			r.pos++
		}
	}
	return nil, r.syntaxError("unterminated string.")
}

// escape reads one backslash escape, or two \u escapes that form a UTF-16 surrogate pair.
func (r *Reader) escape() (rune, *gateway.Error) {
	r.pos++
	if i := strings.IndexByte(`"\/bfnrt`, r.peek()); i >= 0 {
		r.pos++
		return rune("\"\\/\b\f\n\r\t"[i]), nil
	}
	if r.peek() != 'u' {
		return 0, r.syntaxError("invalid escape sequence.")
	}
	first, e := r.hex4()
	if e != nil || !utf16.IsSurrogate(first) {
		return first, e
	}
	if r.pos+1 < len(r.data) && r.data[r.pos] == '\\' && r.data[r.pos+1] == 'u' {
		r.pos++
		second, e := r.hex4()
		if e != nil {
			return 0, e
		}
		if char := utf16.DecodeRune(first, second); char != utf8.RuneError {
			return char, nil
		}
	}
	return 0, r.syntaxError("unpaired surrogate in a \\u escape.")
}

// hex4 reads the "uXXXX" of a \u escape, and returns the value of the four hexadecimal digits.
func (r *Reader) hex4() (rune, *gateway.Error) {
	digits := r.data[r.pos+1 : min(r.pos+5, len(r.data))]
	n, err := strconv.ParseUint(string(digits), 16, 16)
	if err != nil || len(digits) < 4 {
		return 0, r.syntaxError("\\u needs four hexadecimal digits.")
	}
	r.pos += 5
	return rune(n), nil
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
