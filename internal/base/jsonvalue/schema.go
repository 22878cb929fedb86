package jsonvalue

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// Schema is the JSON schema of the values of a type, as Write has them.
func Schema(t reflect.Type) string { return schemaWithin(stablejson.Current, t, nil) }

// InputSchema is the JSON schema of the values of a type, as Read and WriteInput have them.
func InputSchema(t reflect.Type) string { return schemaWithin(stablejson.Input, t, nil) }

// schemaWithin is Schema a type within these structs. One that is within itself may be anything.
func schemaWithin(d stablejson.Dialect, t reflect.Type, within []reflect.Type) string {
	if t == durationType {
		return `{"type": "string", "description": "A duration, as in 1m30s.", "examples": ["30s"]}`
	}
	if t == timeType {
		return `{"type": "string", "description": "A time, as in 2030-12-31T23:59:59Z; without a zone it is ` +
			`in UTC.", "format": "date-time", "examples": ["2030-12-31T23:59:59Z"]}`
	}
	if d.MethodsOf(t).Has(stablejson.EncodesJSON) {
		return "{}"
	}
	readsOnlyText := d.MethodsOf(t)&stablejson.Decodes == stablejson.UnmarshalText
	if isText(d, t) || d == stablejson.Input && readsOnlyText {
		return `{"type": "string"}`
	}
	switch t.Kind() {
	case reflect.Bool:
		return `{"type": "boolean"}`
	case reflect.String:
		return `{"type": "string"}`
	case reflect.Float32, reflect.Float64:
		return `{"type": "number"}`
	case reflect.Pointer:
		if isNone(t) {
			return `{"type": "null"}`
		}
		return orNull + schemaWithin(d, t.Elem(), within) + "]}"
	case reflect.Slice:
		if d.IsByte(t.Elem()) {
			return `{"type": ["string", "null"], "contentEncoding": "base64"}`
		}
		return fmt.Sprintf(`{"type": ["array", "null"], "items": %s}`, schemaWithin(d, t.Elem(), within))
	case reflect.Array:
		return fmt.Sprintf(`{"type": "array", "items": %s}`, schemaWithin(d, t.Elem(), within))
	case reflect.Map:
		return fmt.Sprintf(`{"type": ["object", "null"], "additionalProperties": %s}`,
			schemaWithin(d, t.Elem(), within))
	case reflect.Struct:
		return objectSchema(d, t, within)
	}
	return `{"type": "integer"}`
}

// orNull is how the schema of a pointer begins.
const orNull = `{"anyOf": [{"type": "null"}, `

// described adds what a field is for to its schema, before what is said of its kind.
func described(schema, help string) string {
	if help == "" {
		return schema
	}
	const kind = `{"type": "string", "description": "`
	if of, ok := strings.CutPrefix(schema, kind); ok {
		quoted := quote(strings.TrimSuffix(help, ".") + ". ")
		return kind[:len(kind)-1] + quoted[:len(quoted)-1] + of
	}
	if of, ok := strings.CutPrefix(schema, orNull+kind); ok {
		form, _, _ := strings.Cut(of, `"`)
		help = strings.TrimSuffix(help, ".") + ". " + form
	}
	if schema == "{}" {
		return `{"description": ` + quote(help) + "}"
	}
	return `{"description": ` + quote(help) + ", " + schema[1:]
}

func quote(text string) string {
	quoted, _ := json.Marshal(text) // a text has a form
	return string(quoted)
}

func objectSchema(d stablejson.Dialect, t reflect.Type, within []reflect.Type) string {
	for _, outer := range within {
		if outer == t {
			return "{}"
		}
	}
	var members, example []string
	for _, m := range membersOf(t) {
		name := strconv.Quote(m.name)
		members = append(members, name+": "+
			described(schemaWithin(d, m.kind, append(within, t)), m.field.Tag.Get("help")))
		if value := Example(m.field); value != nil {
			example = append(example, name+":"+string(value))
		}
	}
	schema := fmt.Sprintf(`{"type": "object", "properties": {%s}`, strings.Join(members, ", "))
	if len(example) > 0 {
		schema += `, "examples": [{` + strings.Join(example, ",") + "}]"
	}
	return schema + "}"
}

// Example is the JSON of a field's tag "example", which is written as a flag would be; nil: it has
// none. It panics if that is no value of the field: a mistake in the program.
func Example(f reflect.StructField) json.RawMessage {
	text := f.Tag.Get("example")
	if text == "" {
		return nil
	}
	var items []string
	for item := range strings.SplitSeq(text, ",") {
		items = append(items, quote(strings.TrimSpace(item)))
	}
	texts := "[" + strings.Join(items, ",") + "]"
	for _, value := range []string{text, quote(text), "[" + text + "]", texts} {
		if Read([]byte(value), reflect.New(f.Type).Interface()) == nil {
			return json.RawMessage(value)
		}
	}
	panic(fmt.Sprintf("drystone: the example of the field %s is %q, but must be %s", f.Name, text,
		kindOf(f.Type)))
}
