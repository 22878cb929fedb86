package jsonvalue

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// member is a field of a struct as encoding/json has it.
type member struct {
	name   string
	kind   reflect.Type
	depth  int // of structs that are embedded
	tagged bool
	field  reflect.StructField
}

var shapes sync.Map // of membersOf, by type

// membersOf are the fields of a struct, with those of embedded structs. Of two with one name, that
// counts which is further out, or which alone has the name from a tag.
func membersOf(t reflect.Type) []member {
	if known, ok := shapes.Load(t); ok {
		return known.([]member)
	}
	all := fieldsWithin(t, nil)
	var members []member
	for i, m := range all {
		hidden := slices.ContainsFunc(all[:i], func(o member) bool { return o.hides(m) }) ||
			slices.ContainsFunc(all[i+1:], func(o member) bool { return o.hides(m) })
		if !hidden {
			members = append(members, m)
		}
	}
	shapes.Store(t, members)
	return members
}

func (m member) hides(other member) bool {
	return m.name == other.name && (m.depth < other.depth ||
		m.depth == other.depth && (m.tagged || !other.tagged))
}

func fieldsWithin(t reflect.Type, within []reflect.Type) (all []member) {
	if slices.Contains(within, t) {
		return nil
	}
	for i := range t.NumField() {
		f := t.Field(i)
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		inner := f.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		switch embeds := f.Anonymous && inner.Kind() == reflect.Struct; {
		case f.Tag.Get("json") == "-", !f.IsExported() && !embeds:
		case embeds && name == "":
			for _, m := range fieldsWithin(inner, append(within, t)) {
				m.field.Index = slices.Concat(f.Index, m.field.Index)
				all = append(all, m)
			}
		default:
			m := member{name: name, kind: f.Type, depth: len(within), tagged: name != "", field: f}
			if !m.tagged {
				m.name = f.Name
			}
			all = append(all, m)
		}
	}
	return all
}

// memberType is the type of a member of an object, which is a map or a struct; nil: there is none.
func memberType(t reflect.Type, name string) (found reflect.Type) {
	if t.Kind() == reflect.Map {
		return t.Elem()
	}
	for _, m := range membersOf(t) {
		if m.name == name {
			return m.kind
		}
		if found == nil && strings.EqualFold(m.name, name) {
			found = m.kind
		}
	}
	return found
}

// inside changes each item or member in the JSON of a value of type t, in their order. What becomes
// nil is left out. Text that is not of this type stays as it is: encoding/json says what is wrong.
func inside(
	text json.RawMessage, t reflect.Type,
	change func(name string, value json.RawMessage, t reflect.Type) (json.RawMessage, error),
) (json.RawMessage, error) {
	if t.Kind() == reflect.Pointer {
		if bytes.Equal(bytes.TrimSpace(text), []byte("null")) {
			return text, nil
		}
		return change("", text, t.Elem())
	}
	isObject := t.Kind() == reflect.Struct || t.Kind() == reflect.Map
	elements, ok := splitElements(text, isObject)
	if !ok {
		return text, nil
	}
	var parts [][]byte
	for _, e := range elements {
		name, value := e.name, e.value
		var of reflect.Type
		if isObject {
			of = memberType(t, name)
		} else {
			of = t.Elem()
		}
		if of != nil {
			var err error
			if value, err = change(name, value, of); err != nil {
				return nil, err
			}
		}
		if value == nil {
			continue
		}
		if isObject {
			quoted, _ := Plain(name)
			value = append(append(quoted, ':'), value...)
		}
		parts = append(parts, value)
	}
	all := bytes.Join(parts, []byte{','})
	if isObject {
		return append(append([]byte{'{'}, all...), '}'), nil
	}
	return append(append([]byte{'['}, all...), ']'), nil
}

// Settable says whether JSON can set anything in a struct.
func Settable(t reflect.Type) bool {
	return len(membersOf(t)) > 0 || stablejson.Current.MethodsOf(t).Has(stablejson.Decodes)
}

// Mute returns a type within t of which JSON has nothing, though it has fields; nil: there is none.
func Mute(t reflect.Type) reflect.Type { return muteWithin(t, map[reflect.Type]bool{}) }

func muteWithin(t reflect.Type, seen map[reflect.Type]bool) reflect.Type {
	if seen[t] {
		return nil
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return muteWithin(t.Elem(), seen)
	case reflect.Struct:
		if t.NumField() > 0 && !Settable(t) {
			return t
		}
		if writesItself(stablejson.Current, t) {
			return nil
		}
		for _, m := range membersOf(t) {
			if mute := muteWithin(m.kind, seen); mute != nil {
				return mute
			}
		}
	}
	return nil
}

// Names are those of all fields in the JSON of a type, at any depth. Nodes announce them in the
// log, so an unchanged program must keep its names in every release of drystone.
func Names(t reflect.Type) (names []string) {
	for _, m := range allMembers(stablejson.Go126, t) {
		names = append(names, m.name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// MisreadField finds a field within t that this release of Go would not decode from the JSON that
// Write gives, because it reads the field's tag differently from Go 1.26.
func MisreadField(t reflect.Type) (_ reflect.StructField, found bool) {
	for _, m := range allMembers(stablejson.Current, t) {
		if !stablejson.AgreesOnTag(m.field.Tag) {
			return m.field, true
		}
	}
	return reflect.StructField{}, false
}

// allMembers returns the fields in the JSON of a type, at any depth.
func allMembers(d stablejson.Dialect, t reflect.Type) (members []member) {
	seen := map[reflect.Type]bool{}
	var add func(reflect.Type)
	add = func(t reflect.Type) {
		if seen[t] {
			return
		}
		seen[t] = true
		switch t.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			add(t.Elem())
		case reflect.Struct:
			if writesItself(d, t) {
				return
			}
			for _, m := range membersOf(t) {
				members = append(members, m)
				add(m.kind)
			}
		}
	}
	add(t)
	return members
}
