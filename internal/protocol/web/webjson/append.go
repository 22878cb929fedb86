package webjson

import (
	"encoding/base64"
	"encoding/json/jsontext"
	"strconv"
	"unicode/utf8"
)

// Responses are encoded by hand, without reflection, so the same result always gives the same
// bytes.

// AppendString appends s as a JSON string. Invalid UTF-8 becomes U+FFFD.
func AppendString(dst []byte, s string) []byte {
	dst, _ = jsontext.AppendQuote(dst, s) // the error only reports that replacement
	return dst
}

// appendEscaped is like AppendString, but omits the quotes.
func appendEscaped[V string | []byte](dst []byte, s V) []byte {
	quoted, _ := jsontext.AppendQuote(dst, s)
	return append(quoted[:len(dst)], quoted[len(dst)+1:len(quoted)-1]...)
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
