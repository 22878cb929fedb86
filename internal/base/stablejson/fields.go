package stablejson

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"unicode"
)

// field is a member of a struct's JSON.
type field struct {
	name   string
	index  []int // leads through the embedded structs
	tagged bool  // the name comes from the tag

	omitEmpty, omitZero, quoted bool // the options of the tag
}

// fieldsOf returns the members of a struct's JSON, in the order of their declaration.
func fieldsOf(t reflect.Type) []field {
	all := candidatesOf(t)
	var fields []field
	for i, f := range all {
		if !slices.ContainsFunc(all[:i], f.yieldsTo) && !slices.ContainsFunc(all[i+1:], f.yieldsTo) {
			fields = append(fields, f)
		}
	}
	slices.SortFunc(fields, func(a, b field) int { return slices.Compare(a.index, b.index) })
	return fields
}

// yieldsTo reports whether another field hides f. Of the fields with one name, the outermost wins,
// and then the tagged one. A tie hides both.
func (f field) yieldsTo(other field) bool {
	return other.name == f.name && (len(other.index) < len(f.index) ||
		len(other.index) == len(f.index) && (other.tagged || !f.tagged))
}

// candidatesOf returns the fields of a struct and of its embedded structs, level by level. It
// enters each type once. If a level embeds a type twice, its own fields appear twice, and so tie.
func candidatesOf(t reflect.Type) (all []field) {
	type embedded struct {
		kind  reflect.Type
		index []int
	}
	entered := map[reflect.Type]bool{}
	for level := []embedded{{kind: t}}; len(level) > 0; {
		var next []embedded
		for i, outer := range level {
			if entered[outer.kind] {
				continue
			}
			entered[outer.kind] = true
			twice := slices.ContainsFunc(level[i+1:], func(e embedded) bool { return e.kind == outer.kind })
			for declared := range outer.kind.Fields() {
				inner := withoutPointer(declared.Type)
				embeds := declared.Anonymous && inner.Kind() == reflect.Struct
				if declared.Tag.Get("json") == "-" || !declared.IsExported() && !embeds {
					continue
				}
				f := fieldOf(declared)
				f.index = slices.Concat(outer.index, declared.Index)
				switch {
				case embeds && !f.tagged:
					next = append(next, embedded{inner, f.index})
				case twice:
					all = append(all, f, f)
				default:
					all = append(all, f)
				}
			}
		}
		level = next
	}
	return all
}

// withoutPointer returns T for the unnamed type *T, and any other type as it is.
func withoutPointer(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer && t.Name() == "" {
		return t.Elem()
	}
	return t
}

// fieldOf applies the tag of a declared field. It ignores an invalid name and unknown options.
func fieldOf(declared reflect.StructField) field {
	tag := strings.Split(declared.Tag.Get("json"), ",")
	name, options := tag[0], tag[1:]
	if strings.ContainsFunc(name, isReserved) {
		name = ""
	}
	kind := withoutPointer(declared.Type).Kind()
	isIndirect := kind == reflect.Pointer || kind == reflect.Interface
	return field{
		name:      cmp.Or(name, declared.Name),
		tagged:    name != "",
		omitEmpty: slices.Contains(options, "omitempty"),
		omitZero:  slices.Contains(options, "omitzero"),
		quoted:    slices.Contains(options, "string") && !isIndirect,
	}
}

// isReserved reports whether a character makes the name in a tag invalid.
func isReserved(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) &&
		!strings.ContainsRune("!#$%&()*+-./:;<=>?@[]^_{|}~ ", r)
}

// omits reports whether the options of the field leave out its value v.
func (f *field) omits(v reflect.Value) bool {
	return f.omitEmpty && isEmpty(v) || f.omitZero && isZero(v)
}

func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Array, reflect.Map, reflect.Slice, reflect.String:
		return v.Len() == 0
	case reflect.Interface, reflect.Pointer:
		return v.IsNil()
	}
	return reflect.Bool <= v.Kind() && v.Kind() <= reflect.Float64 && v.IsZero()
}

// isZero reports whether v is zero, by its IsZero method if it has one.
func isZero(v reflect.Value) bool {
	type zeroer interface{ IsZero() bool }
	switch t := v.Type(); {
	case t.Implements(reflect.TypeFor[zeroer]()):
		if t.Kind() == reflect.Interface {
			v = v.Elem()
		}
		return !v.IsValid() || isNilPointer(v) || v.Interface().(zeroer).IsZero()
	case reflect.PointerTo(t).Implements(reflect.TypeFor[zeroer]()):
		if !v.CanAddr() {
			addressable := reflect.New(t).Elem()
			addressable.Set(v)
			v = addressable
		}
		return v.Addr().Interface().(zeroer).IsZero()
	}
	return v.IsZero()
}

// AgreesOnTag reports whether encoding/json of this release of Go reads a field's tag as this
// package does. If not, it cannot decode what this package encodes.
func AgreesOnTag(tag reflect.StructTag) bool {
	value := reflect.ValueOf(map[string]int{"key": 1})
	probe := reflect.New(reflect.StructOf([]reflect.StructField{
		{Name: "Field", Type: value.Type(), Tag: tag},
	}))
	probe.Elem().Field(0).Set(value)
	ours, _ := Current.Marshal(probe.Interface()) // cannot fail for this map
	theirs, err := json.Marshal(probe.Interface())
	return err == nil && bytes.Equal(ours, theirs)
}
