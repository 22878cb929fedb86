package jsonvalue

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// TypeInfo is the part of a JSON schema that is needed to parse a value from a command line or a
// query string.
type TypeInfo struct {
	Type        any                 `json:"type"` // a name, or a list of them
	AnyOf       []TypeInfo          `json:"anyOf"`
	Properties  map[string]TypeInfo `json:"properties"`
	Items       *TypeInfo           `json:"items"`           // of a list
	Encoding    string              `json:"contentEncoding"` // base64: any bytes
	Description string              `json:"description"`
	Examples    []json.RawMessage   `json:"examples"`

	Kind     string `json:"-"` // null, boolean, integer, number, string, array or object; "": any
	Optional bool   `json:"-"` // or null

	Text []byte `json:"-"` // the whole schema
}

// UnmarshalJSON reads a schema.
func (s *TypeInfo) UnmarshalJSON(text []byte) error {
	type plain TypeInfo
	s.Text = bytes.Clone(text)
	return json.Unmarshal(text, (*plain)(s))
}

// InfoOf decodes a schema that Schema has generated. An empty schema allows any value.
func InfoOf(text string) (s TypeInfo) {
	if text != "" && json.Unmarshal([]byte(text), &s) != nil {
		panic("invalid JSON schema: " + text)
	}
	return s.Plain()
}

// Plain returns the schema of the values that are not null, for one that allows both.
func (s TypeInfo) Plain() TypeInfo {
	for _, one := range s.AnyOf {
		if one = one.Plain(); one.Kind != "null" {
			one.Optional, one.Description = true, cmp.Or(s.Description, one.Description)
			return one
		}
	}
	switch t := s.Type.(type) {
	case string:
		s.Kind = t
	case []any:
		for _, name := range t {
			if name == "null" {
				s.Optional = true
			} else {
				s.Kind, _ = name.(string)
			}
		}
	}
	return s
}

// kinds has the name of a kind of value in a usage line, its words, and an example.
var kinds = map[string]struct{ name, words, example string }{
	"null":    {"", "", "null"},
	"":        {"JSON", "a JSON value", "{}"},
	"boolean": {"BOOLEAN", "true or false", "true"},
	"integer": {"NUMBER", "an integer", "5"},
	"number":  {"NUMBER", "a number", "1.5"},
	"string":  {"TEXT", "a string", `"hello"`},
	"array":   {"LIST", "a list, comma-separated or in JSON", "[]"},
	"object":  {"OBJECT", "a JSON object", "{}"},
}

// Name is what a usage line calls a value; "" for none.
func (s TypeInfo) Name() string { return kinds[s.Kind].name }

// Words says what kind of value it is; "" for none.
func (s TypeInfo) Words() string { return kinds[s.Kind].words }

// Example is a value in JSON.
func (s TypeInfo) Example() json.RawMessage {
	if len(s.Examples) > 0 {
		return s.Examples[0]
	}
	if s.Kind == "array" && s.Items != nil {
		return slices.Concat([]byte{'['}, s.Items.Plain().Example(), []byte{']'})
	}
	if s.Kind != "object" || len(s.Properties) == 0 {
		return json.RawMessage(kinds[s.Kind].example)
	}
	fields := map[string]json.RawMessage{}
	for name, field := range s.Properties {
		fields[name] = field.Plain().Example()
	}
	text, err := json.Marshal(fields)
	if err != nil {
		panic(err) // examples are JSON
	}
	return text
}

var errNotUTF8 = errors.New("not valid UTF-8")

// Read makes JSON of a value as people type it: a text as it is, a list with commas between its
// items or in JSON, and all else in JSON.
func (s TypeInfo) Read(text string) (json.RawMessage, error) {
	switch {
	case s.Kind == "string" && s.Encoding == "base64":
		return json.Marshal(base64.StdEncoding.EncodeToString([]byte(text)))
	case (s.Kind == "string" || s.Kind == "") && !utf8.ValidString(text):
		return nil, errNotUTF8
	case s.Kind == "" && !json.Valid([]byte(text)) &&
		strings.IndexAny(strings.TrimSpace(text), `{["`) == 0:
		return nil, errors.New("not valid JSON; to pass a string that begins with a bracket or a " +
			"quote, write it as a JSON string")
	case s.Kind == "string", s.Kind == "" && !json.Valid([]byte(text)):
		return Plain(text)
	}
	value := strings.TrimSpace(text)
	typed := value != "" && value != "null" && value[0] != '['
	if s.Kind == "array" && s.Items != nil && typed && value[0] == '{' &&
		s.Items.Plain().Kind != "string" { // objects have commas of their own
		value = "[" + value + "]"
	} else if s.Kind == "array" && s.Items != nil && typed {
		var items []string
		for text := range strings.SplitSeq(value, ",") {
			item, err := s.Items.Plain().Read(strings.TrimSpace(text))
			if err != nil {
				return nil, err
			}
			items = append(items, string(item))
		}
		value = "[" + strings.Join(items, ",") + "]"
	}
	if !utf8.ValidString(value) {
		return nil, errNotUTF8
	}
	if !json.Valid([]byte(value)) || !s.allows(value) {
		return nil, errors.New("expected " + s.Words() + ", such as " + string(s.Example()))
	}
	return json.RawMessage(value), nil
}

// allows says whether a value in JSON is of the right kind, by its first character.
func (s TypeInfo) allows(value string) bool {
	kind := "number"
	switch value[0] {
	case '{':
		kind = "object"
	case '[':
		kind = "array"
	case '"':
		kind = "string"
	case 't', 'f':
		kind = "boolean"
	case 'n':
		return s.Optional || s.Kind == "object" || s.Kind == ""
	}
	return s.Kind == "" || s.Kind == kind ||
		s.Kind == "integer" && kind == "number" && !strings.ContainsAny(value, ".eE")
}

// Fields are the names of an object's fields, in order.
func (s TypeInfo) Fields() []string { return slices.Sorted(maps.Keys(s.Properties)) }
