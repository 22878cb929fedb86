package exact

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

// Shape describes which data a type can decode, without the Go type itself. One release of a
// program sends it to the others, which can then check their data against it.
//
// A Shape lists the type itself, and then each type within it. Its JSON is a stored format.
type Shape []shapePart

// shapePart describes one type, and refers to the types in it by their indexes in the Shape.
type shapePart struct {
	Kind   string         `json:"kind"`             // see kinds.go
	Number string         `json:"number,omitempty"` // the Go type of a number; see primitives
	Length *int           `json:"length,omitempty"` // an array's length; nil for a slice
	Key    []string       `json:"key,omitempty"`    // the primitives in a map's key, in order
	Value  int            `json:"value,omitempty"`  // a list's, map's or pointer's element type
	Fields map[string]int `json:"fields,omitempty"` // the types of a struct's fields, by name
}

// primitives are the Go types that a Shape names.
var primitives = map[string]reflect.Type{
	"int8": reflect.TypeFor[int8](), "uint8": reflect.TypeFor[uint8](),
	"int16": reflect.TypeFor[int16](), "uint16": reflect.TypeFor[uint16](),
	"int32": reflect.TypeFor[int32](), "uint32": reflect.TypeFor[uint32](),
	"int64": reflect.TypeFor[int64](), "uint64": reflect.TypeFor[uint64](),
	"float32": reflect.TypeFor[float32](), "complex64": reflect.TypeFor[complex64](),
	"float64": reflect.TypeFor[float64](), "complex128": reflect.TypeFor[complex128](),
	"bool": reflect.TypeFor[bool](), "string": reflect.TypeFor[string](), "time": timeType,
}

// primitiveName returns the name in primitives of the type that holds the same values as t. An int
// counts as 64 bits, so that one release has one Shape on every machine.
func primitiveName(t reflect.Type) string {
	switch kind := t.Kind(); {
	case t == timeType:
		return "time"
	case kind == reflect.Int:
		return "int64"
	case kind == reflect.Uint, kind == reflect.Uintptr:
		return "uint64"
	default:
		return kind.String()
	}
}

// Shape returns the description of the type.
func (t *Type) Shape() Shape {
	all := t.within()
	shape := make(Shape, len(all))
	for i, in := range all {
		part := &shape[i]
		part.Kind = in.kind
		if len(in.parts) > 0 {
			part.Value = slices.Index(all, in.parts[0])
		}
		switch part.class() {
		case kindInt, kindUint, kindFloat, kindComplex:
			part.Number = primitiveName(in.of)
		case kindList:
			if in.of.Kind() == reflect.Array {
				part.Length = new(in.of.Len())
			}
		case kindTable, kindMap:
			part.Key = in.key.primitives()
		case kindObject:
			part.Fields = map[string]int{}
			for _, f := range in.fields {
				part.Fields[f.name] = slices.Index(all, f.Type)
			}
		}
	}
	return shape
}

// class returns the first letter of the kind, such as kindList.
func (p *shapePart) class() string { return p.Kind[:1] }

// primitives returns the names of the numbers, strings, bools and times in a key, in their order.
func (k *key) primitives() []string {
	switch {
	case k.Type.Kind() == reflect.Array:
		return slices.Repeat(k.parts[0].primitives(), k.Type.Len())
	case k.Type.Kind() == reflect.Struct && k.Type != timeType:
		var all []string
		for _, part := range k.parts {
			all = append(all, part.primitives()...)
		}
		return all
	}
	return []string{primitiveName(k.Type)}
}

// String returns the text that ParseShape reads. Equal types have equal texts.
func (s Shape) String() string {
	text, err := json.Marshal([]shapePart(s))
	if err != nil {
		panic(err)
	}
	return string(text)
}

// ParseShape parses the result of Shape.String. It returns false if text is not a valid Shape, or
// uses a kind or primitive that only a later version of this package supports.
func ParseShape(text string) (Shape, bool) {
	var s Shape
	if json.Unmarshal([]byte(text), &s) != nil || len(s) == 0 {
		return nil, false
	}
	for i := range s {
		if !s.isValid(&s[i]) {
			return nil, false
		}
	}
	return s, true
}

// isValid reports whether a part refers only to known primitives, and to parts that exist.
func (s Shape) isValid(p *shapePart) bool {
	exists := func(index int) bool { return index >= 0 && index < len(s) }
	if p.Kind == "" || !exists(p.Value) {
		return false
	}
	for _, index := range p.Fields {
		if !exists(index) {
			return false
		}
	}
	for _, name := range p.Key {
		if primitives[name] == nil {
			return false
		}
	}
	switch p.class() {
	case kindInt, kindUint, kindFloat, kindComplex:
		return primitives[p.Number] != nil
	}
	return strings.Contains(kindBool+kindText+kindBytes+kindList+kindTable+kindMap+kindPointer+
		kindObject+kindOwn, p.class())
}
