package openapi

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
)

// Merge merges parts into a JSON document, in order, and returns the result as indented JSON.
//
// Objects are merged recursively, and arrays are concatenated. A part's new members and array items
// go before the existing ones, so that an application's routes are listed first. Any other value in
// a part replaces the existing value. Merge panics on malformed JSON, which is a programming error.
func Merge(document []byte, parts ...[]byte) []byte {
	merged := readValue(document)
	for _, part := range parts {
		merged = merge(merged, readValue(part))
	}
	var text bytes.Buffer
	must(json.Indent(&text, encode(merged), "", "  "))
	return append(text.Bytes(), '\n')
}

func merge(base, part any) any {
	switch part := part.(type) {
	case []json.RawMessage:
		if base, ok := base.([]json.RawMessage); ok {
			return append(part, base...)
		}
	case Object[any]:
		if base, ok := base.(Object[any]); ok {
			return mergeObjects(base, part)
		}
	}
	return part
}

func mergeObjects(base, part Object[any]) Object[any] {
	var added Object[any]
	for _, m := range part {
		if existing, ok := base.Get(m.Name); ok {
			base.Set(m.Name, merge(existing, m.Value))
		} else {
			added = append(added, m)
		}
	}
	return append(added, base...)
}

// readValue converts JSON to an Object[any], a []json.RawMessage or, for a scalar, a
// json.RawMessage. Scalars stay text, because a float64 would round large integers.
func readValue(text json.RawMessage) any {
	switch text.Kind() {
	case jsontext.KindBeginObject:
		return readObject(text)
	case jsontext.KindBeginArray:
		var items []json.RawMessage
		must(json.Unmarshal(text, &items))
		return items
	}
	return text
}

func readObject(text json.RawMessage) (object Object[any]) {
	d := jsontext.NewDecoder(bytes.NewReader(text), options)
	_, err := d.ReadToken()
	must(err)
	for d.PeekKind() != jsontext.KindEndObject {
		token, err := d.ReadToken()
		must(err)
		name := token.String() // the next read invalidates the token
		value, err := d.ReadValue()
		must(err)
		object.Set(name, readValue(value.Clone()))
	}
	return object
}

func must(err error) {
	if err != nil {
		panic("openapi: malformed JSON: " + err.Error())
	}
}
