package jsonvalue

import (
	"bytes"
	"encoding/json"
)

// whitespace is what JSON allows between tokens.
const whitespace = " \t\r\n"

// element is an item of an array, or a member of an object.
type element struct {
	name  string // of a member
	value json.RawMessage
}

// splitElements returns the elements of a JSON object if isObject is set, and otherwise those of an
// array. ok is false for any other text.
//
// Each value may be nested as deeply as package json allows. A json.Decoder would not do: since Go
// 1.27, it counts the enclosing object or array towards that limit.
func splitElements(text []byte, isObject bool) (elements []element, ok bool) {
	brackets := "[]"
	if isObject {
		brackets = "{}"
	}
	text = bytes.Trim(text, whitespace)
	if len(text) < 2 || text[0] != brackets[0] || text[len(text)-1] != brackets[1] {
		return nil, false
	}
	rest := bytes.Trim(text[1:len(text)-1], whitespace)
	for more := len(rest) > 0; more; {
		var e element
		if isObject {
			var name []byte
			name, rest, _ = cutValue(rest, ':') // without a colon, the value is empty, and so invalid
			if !bytes.HasPrefix(name, []byte(`"`)) || json.Unmarshal(name, &e.name) != nil {
				return nil, false
			}
		}
		e.value, rest, more = cutValue(rest, ',')
		if !json.Valid(e.value) {
			return nil, false
		}
		elements = append(elements, e)
	}
	return elements, true
}

// cutValue cuts text at the first separator outside all strings, objects and arrays. It trims the
// whitespace around the value, but does not validate it.
func cutValue(text []byte, separator byte) (value, rest []byte, found bool) {
	depth, inString := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			inString = !inString
		case inString:
			if c == '\\' {
				i++
			}
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		case c == separator && depth == 0:
			return bytes.Trim(text[:i], whitespace), text[i+1:], true
		}
	}
	return bytes.Trim(text, whitespace), nil, false
}
