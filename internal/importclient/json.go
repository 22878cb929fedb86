package importclient

import (
	"bytes"
	"encoding/hex"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// This file takes apart JSON that has passed json.Valid. json.Unmarshal would be several times
// slower, and would silently accept a field that is given twice and half of a surrogate pair.

// rawJSON is one JSON value, or nil for a field that is absent.
type rawJSON []byte

func (v rawJSON) is(first byte) bool { return len(v) > 0 && v[0] == first }

// jsonSequence is the unread content of a JSON array or object. In an object, names and values
// alternate.
type jsonSequence []byte

func (v rawJSON) content() jsonSequence { return jsonSequence(v[1 : len(v)-1]) }

func isSeparator(b byte) bool { return b <= ' ' || b == ',' || b == ':' }

// next returns the next value, or nil at the end.
func (s *jsonSequence) next() rawJSON {
	text := *s
	for len(text) > 0 && isSeparator(text[0]) {
		text = text[1:]
	}
	i := 0
	for depth := 0; i < len(text) && (depth > 0 || !isSeparator(text[i])); i++ {
		switch text[i] {
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		case '"':
			for i++; text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		}
	}
	if *s = text[i:]; i == 0 {
		return nil
	}
	return rawJSON(text[:i])
}

func (s jsonSequence) all(yield func(rawJSON) bool) {
	for v := s.next(); v != nil && yield(v); v = s.next() {
	}
}

// unquote decodes a JSON string. It reports false if the string has half of a surrogate pair.
func (v rawJSON) unquote() (text []byte, ok bool) {
	rest := v[1 : len(v)-1]
	if bytes.IndexByte(rest, '\\') < 0 {
		return rest, true
	}
	for text = make([]byte, 0, len(rest)); len(rest) > 0; {
		switch r := rest.escapedUnit(); {
		case rest[0] != '\\':
			text, rest = append(text, rest[0]), rest[1:]
		case r < 0:
			text, rest = append(text, "\"\\/\b\f\n\r\t"[strings.IndexByte(`"\/bfnrt`, rest[1])]), rest[2:]
		case !utf16.IsSurrogate(r):
			text, rest = utf8.AppendRune(text, r), rest[6:]
		default:
			if r = utf16.DecodeRune(r, rest[6:].escapedUnit()); r == utf8.RuneError {
				return nil, false
			}
			text, rest = utf8.AppendRune(text, r), rest[12:]
		}
	}
	return text, true
}

// escapedUnit returns the UTF-16 code unit of a leading \u escape, or -1.
func (v rawJSON) escapedUnit() rune {
	if !v.is('\\') || v[1] != 'u' {
		return -1
	}
	var unit [2]byte
	_, _ = hex.Decode(unit[:], v[2:6])
	return rune(unit[0])<<8 | rune(unit[1])
}

// word returns the text of a string without surrounding space, or any other value as it is.
func (v rawJSON) word() []byte {
	if v.is('"') {
		v, _ = v.unquote()
	}
	return bytes.TrimSpace(v)
}

// isWord reports whether v.word() equals word, ignoring letter case.
func (v rawJSON) isWord(word string) bool { return bytes.EqualFold(v.word(), []byte(word)) }
