package jsonvalue

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"sync"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// A node of an older release refuses fields that it does not know. So callers leave out all fields
// that are zero, also those of the structs within: a field that is missing is zero anyway.

// WriteInput writes an input as Write does, without its fields that are zero.
func WriteInput(in any) ([]byte, error) {
	text, err := stablejson.Input.MarshalPlain(in)
	if err != nil || in == nil {
		return text, err
	}
	if err := CheckStrings(stablejson.Input, text, in); err != nil {
		return nil, err
	}
	t := reflect.TypeOf(in)
	if text, err = sparse(text, t, reflect.ValueOf(in)); err != nil {
		return nil, err
	}
	return reform(stablejson.Input, text, t, written)
}

// sparse leaves out the fields that are zero in the JSON of a value v of type t. What a type reads
// or writes by itself stays as it is. So does a null that is not zero, as in a json.RawMessage.
func sparse(text json.RawMessage, t reflect.Type, v reflect.Value) (json.RawMessage, error) {
	if !hasFields(t) || writesItself(stablejson.Input, t) {
		return text, nil
	}
	zero := map[string]string{}
	if t.Kind() == reflect.Struct {
		zero = zeroFields(t)
	}
	next := partsOf(v)
	return inside(text, t, func(name string, value json.RawMessage, t reflect.Type) (
		json.RawMessage, error,
	) {
		part := next(name)
		meant := bytes.Contains(value, []byte("null")) && part.IsValid() && !part.IsZero()
		if none, ok := zero[name]; ok && none == string(value) && !meant {
			return nil, nil
		}
		return sparse(value, t, part)
	})
}

// partsOf returns a function that gives the parts of a value as inside meets them in its JSON. One
// that it cannot find is not valid.
func partsOf(v reflect.Value) (next func(name string) reflect.Value) {
	named, item := map[string]reflect.Value{}, -1
	switch v.Kind() {
	case reflect.Pointer:
		named[""] = v.Elem()
	case reflect.Slice, reflect.Array:
		return func(string) reflect.Value { item++; return v.Index(item) }
	case reflect.Map:
		for key, value := range v.Seq2() {
			named[fmt.Sprint(key)] = value
		}
	case reflect.Struct:
		for _, m := range membersOf(v.Type()) {
			named[m.name], _ = v.FieldByIndexErr(m.field.Index) // or it is in a nil pointer
		}
	}
	return func(name string) reflect.Value { return named[name] }
}

// hasFields says whether there may be structs in the JSON of a type.
func hasFields(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return hasFields(t.Elem())
	}
	return t.Kind() == reflect.Struct
}

var zeros sync.Map // of zeroFields, by type

// zeroFields are the members in the JSON of a zero struct.
func zeroFields(t reflect.Type) map[string]string {
	if known, ok := zeros.Load(t); ok {
		return known.(map[string]string)
	}
	defer func() { _ = recover() }() // an encoding method may panic on the zero value
	fields := map[string]string{}
	text, err := stablejson.Input.Marshal(reflect.New(t).Interface())
	if err == nil {
		var members map[string]json.RawMessage
		_ = json.Unmarshal(text, &members) // it was written a moment ago
		for name, value := range members {
			fields[name] = string(value)
		}
	}
	zeros.Store(t, fields)
	return fields
}
