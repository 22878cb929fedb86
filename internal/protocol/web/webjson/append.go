package webjson

import (
	"encoding/base64"
	"strconv"
	"unicode/utf8"
)

// Responses are encoded by hand, without reflection, so the same result always gives the same
// bytes.

const hexDigits = "0123456789abcdef"

// AppendString appends s as a JSON string. Invalid UTF-8 becomes U+FFFD.
func AppendString(dst []byte, s string) []byte {
	return append(appendEscaped(append(dst, '"'), s), '"')
}

// appendEscaped appends the content of a JSON string, without its quotes.
func appendEscaped[V string | []byte](dst []byte, s V) []byte {
	start := 0
	for i := 0; i < len(s); {
		c := s[i]
		if c >= utf8.RuneSelf {
			r, n := utf8.DecodeRuneInString(string(s[i:min(len(s), i+utf8.UTFMax)]))
			if r == utf8.RuneError && n == 1 {
				dst = append(dst, s[start:i]...)
				dst = append(dst, "\ufffd"...)
				start = i + 1
			}
			i += n
			continue
		}
		if c >= ' ' && c != '"' && c != '\\' {
			i++
			continue
		}
		dst = append(dst, s[start:i]...)
		switch c {
		case '"', '\\':
			dst = append(dst, '\\', c)
		case '\n':
			dst = append(dst, `\n`...)
		case '\t':
			dst = append(dst, `\t`...)
		case '\r':
			dst = append(dst, `\r`...)
		default:
			dst = append(dst, `\u00`...)
			dst = append(dst, hexDigits[c>>4], hexDigits[c&15])
		}
		i++
		start = i
	}
	return append(dst, s[start:]...)
}

// AppendValue appends a value as a JSON string, in base64 if inBase64 is set.
func AppendValue[V string | []byte](dst []byte, value V, inBase64 bool, out *Pieces) []byte {
	dst = append(dst, '"')
	for len(value) > 0 && !out.failed {
		n := min(len(value), stepBytes)
		if inBase64 {
			dst = base64.StdEncoding.AppendEncode(dst, []byte(value[:n]))
		} else {
			for back := 1; back < utf8.UTFMax && n < len(value) && !utf8.RuneStart(value[n]); back++ {
				n-- // do not split a UTF-8 character between two chunks
			}
			dst = appendEscaped(dst, value[:n])
		}
		dst, value = out.Flush(dst), value[n:]
	}
	return out.Flush(append(dst, '"'))
}

// AppendValues is like AppendValue for an array.
func AppendValues(dst []byte, values [][]byte, inBase64 bool, out *Pieces) []byte {
	dst = append(dst, '[')
	for i, v := range values {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = AppendValue(dst, v, inBase64, out)
	}
	return append(dst, ']')
}

// NeedsBase64 reports whether any of the values is not valid UTF-8. If so, the caller must encode
// all of them in base64, because a JSON object has only one "encoding" field.
func NeedsBase64(values ...[]byte) bool {
	for _, v := range values {
		if !utf8.Valid(v) {
			return true
		}
	}
	return false
}

// Base64Field is appended as the last field of a JSON object whose values are in base64.
const Base64Field = `,"encoding":"base64"`

// NameBase64Field marks the name in an object whose "encoding" applies only to its values.
const NameBase64Field = `,"name_encoding":"base64"`

// AppendNumber appends key, a JSON fragment such as `,"size":`, and then n in decimal.
func AppendNumber(dst []byte, key string, n uint64) []byte {
	dst = append(dst, key...)
	return strconv.AppendUint(dst, n, 10)
}
