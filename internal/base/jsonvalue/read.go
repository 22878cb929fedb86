// Package jsonvalue reads and writes the inputs and results of operations as JSON: as encoding/json
// does, but durations are texts such as "1m30s", and a time may be as people type it.
package jsonvalue

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// Read reads a body into the value at p. Nothing is a zero value.
func Read(body []byte, p any) error {
	body = bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\xef\xbb\xbf"))) // some editors write a mark
	if len(body) == 0 {
		if k := reflect.TypeOf(p).Elem().Kind(); k == reflect.Struct || k == reflect.Pointer {
			return nil
		}
		return errors.New("the body is empty, but the operation needs " + wanted(p))
	}
	if !utf8.Valid(body) {
		return errors.New("the body is not valid UTF-8, which JSON requires; convert UTF-16 or " +
			"Latin-1 with iconv")
	}
	// A json.RawMessage keeps spaces. Without them, equal inputs are one command, whoever sent them.
	compact := jsontext.Value(body).Clone()
	err := compact.Compact(jsontext.AllowDuplicateNames(false), jsontext.AllowInvalidUTF8(false))
	if err != nil {
		return explainSyntax(err, body, p)
	}
	text, err := reform(stablejson.Input, compact, reflect.TypeOf(p).Elem(), read)
	if err != nil {
		return err
	}
	if err := jsonv2.Unmarshal(text, p, inputOptions); err != nil {
		return inWords(err, compact, p)
	}
	return nil
}

// inputOptions are the rules of encoding/json, by which the types of a service are declared. For
// example, names match in any letter case.
var inputOptions = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsonv2.RejectUnknownMembers(true))

// explainSyntax returns the error for a body that is not valid JSON.
func explainSyntax(err error, body []byte, p any) error {
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		if errors.Is(err, jsontext.ErrDuplicateName) {
			return fmt.Errorf("the field %q is given twice", syntax.JSONPointer.LastToken())
		}
		err = syntax.Err
	}
	if reflect.TypeOf(p).Elem().Kind() == reflect.String && body[0] != '"' {
		return fmt.Errorf("the body is not valid JSON: a string needs double quotes, as in %q",
			body[:min(len(body), 40)])
	}
	return fmt.Errorf("the body is not valid JSON: %v; the operation needs %s", err, wanted(p))
}

// UnknownField is the error of a body with a field that the type does not have.
type UnknownField struct {
	Name   string
	owner  string // the field that it is in, or "the operation"
	wanted string
}

// unknownIn finds the first such field in the JSON of a value of type t, which owner has.
func unknownIn(text json.RawMessage, t reflect.Type, name, owner string) error {
	if !hasFields(t) || writesItself(stablejson.Input, t) {
		return nil
	}
	var members map[string]json.RawMessage
	if t.Kind() == reflect.Struct && memberType(t, name) == nil &&
		json.Unmarshal(text, &members) == nil && members[name] != nil {
		return &UnknownField{name, owner, kindOf(t)}
	}
	_, err := inside(text, t, func(member string, value json.RawMessage, t reflect.Type) (
		json.RawMessage, error,
	) {
		return value, unknownIn(value, t, name, cmp.Or(member, owner))
	})
	return err
}

func (u *UnknownField) Error() string {
	return fmt.Sprintf("unknown field %q; %s needs %s", u.Name, u.owner, u.wanted)
}

// ReadResult reads a result into the value at p. A node with a later program may have written
// it, so fields that the type lacks are left out.
func ReadResult(text []byte, p any) error { return readLeniently(stablejson.Current, text, p) }

// readLeniently decodes the output of Write, and ignores unknown fields.
func readLeniently(d stablejson.Dialect, text []byte, p any) error {
	text, err := reform(d, text, reflect.TypeOf(p).Elem(), read)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, p)
}

// wanted says what a body must hold.
func wanted(p any) string {
	if isNone(reflect.TypeOf(p).Elem()) {
		return "no input"
	}
	return kindOf(reflect.TypeOf(p).Elem())
}

// isNone says whether a type is that of an input or a result that there is none of.
func isNone(t reflect.Type) bool {
	return t.Kind() == reflect.Pointer && t.Elem() == reflect.TypeFor[struct{}]()
}

// kindOf says what kind of value a type has in JSON.
func kindOf(t reflect.Type) string {
	if t == durationType {
		return `a duration, as in "30s"`
	}
	if t == timeType {
		return `a time, as in "2030-12-31T23:59:59Z"`
	}
	if isText(stablejson.Input, t) {
		return "a string"
	}
	switch t.Kind() {
	case reflect.Pointer:
		return kindOf(t.Elem())
	case reflect.String:
		return `a string, as in "x"`
	case reflect.Bool:
		return "true or false"
	case reflect.Slice, reflect.Array:
		if t.Kind() == reflect.Slice && stablejson.Input.IsByte(t.Elem()) {
			return `a base64 string, as in "aGVsbG8="`
		}
		return "an array, as in [" + itemOf(t.Elem()) + "]"
	case reflect.Struct, reflect.Map:
		return "an object, as in " + example(t)
	case reflect.Float32, reflect.Float64:
		return "a number"
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return "a non-negative integer"
	}
	return "an integer"
}

// itemOf is an example of what a list holds.
func itemOf(t reflect.Type) string {
	if _, sample, ok := strings.Cut(kindOf(t), ", as in "); ok {
		return sample
	}
	return "1,2"
}

// found says what encoding/json has found in place of a value.
func found(value string) string {
	switch kind, rest, _ := strings.Cut(value, " "); {
	case rest != "": // the number itself
		return rest
	case kind == "string":
		return "a string"
	case kind == "bool":
		return "a boolean"
	case kind == "array":
		return "an array"
	case kind == "object":
		return "an object"
	}
	return "a " + value
}

// example is an object with the names that a struct has.
func example(t reflect.Type) string {
	var names []string
	if t.Kind() == reflect.Struct {
		for _, m := range membersOf(t) {
			names = append(names, fmt.Sprintf("%q:…", m.name))
		}
	}
	return "{" + strings.Join(names, ",") + "}"
}

// field names the field that an error is about; "": it is about the whole value.
func field(err *json.UnmarshalTypeError) string {
	if err.Field == "" {
		return ""
	}
	return "the field " + err.Field + ": "
}

// unescapePath removes the escapes of a JSON pointer, which package json leaves in a field's path.
var unescapePath = strings.NewReplacer("~1", "/", "~0", "~")

func inWords(err error, body []byte, p any) error {
	var kind *json.UnmarshalTypeError
	if errors.As(err, &kind) {
		kind.Field = unescapePath.Replace(kind.Field)
	}
	if corrupt, ok := errors.AsType[base64.CorruptInputError](err); ok && kind != nil {
		return fmt.Errorf("%s%w", field(kind), corrupt)
	}
	switch {
	case errors.As(err, &kind) && kind.Value != "number" &&
		strings.Trim(kind.Value, "number 0123456789") == "":
		return fmt.Errorf("%s%s is too large for %s", field(kind), found(kind.Value), kind.Type)
	case errors.As(err, &kind) && kind.Field != "":
		return fmt.Errorf("the field %s is %s, but must be %s", kind.Field, found(kind.Value),
			kindOf(kind.Type))
	case errors.As(err, &kind) && strings.HasPrefix(kind.Value, "number "):
		return fmt.Errorf("%s is invalid: it must be %s", kind.Value, kindOf(kind.Type))
	case errors.As(err, &kind):
		return fmt.Errorf("the body is %s, but the operation needs %s", found(kind.Value), wanted(p))
	case strings.HasPrefix(err.Error(), "json: unknown field "):
		name, _ := strconv.Unquote(strings.TrimPrefix(err.Error(), "json: unknown field "))
		const whole = "the operation"
		t := reflect.TypeOf(p).Elem()
		if within := unknownIn(body, t, name, whole); within != nil && !isNone(t) {
			return within
		}
		return &UnknownField{name, whole, wanted(p)}
	}
	return errors.New(strings.TrimPrefix(err.Error(), "json: "))
}
