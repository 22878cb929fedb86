package client

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// checkStoredData refuses a job that has data in a struct without an exported field, at any depth.
// JSON stores such a struct as {}, so a job without that text is not searched.
func checkStoredData(job reflect.Value, encoded []byte) error {
	if !bytes.Contains(encoded, []byte("{}")) {
		return nil
	}
	lost := findLostStruct(job)
	if lost == nil {
		return nil
	}
	e := invalidOptions(fmt.Sprintf("The type %v has no exported field, so the job would store it "+
		"as {}, and its data would be lost.", lost))
	e.Next = "Begin the names of the type's fields with capital letters, or give it a MarshalJSON. " +
		"To leave a field out of the job, tag it with `json:\"-\"`."
	return e
}

// findLostStruct returns the type of a struct that has data, but no field that JSON stores, or nil.
// It visits only the values that the encoder visits, so it cannot meet a cycle in a value that the
// encoder has accepted.
func findLostStruct(v reflect.Value) reflect.Type {
	if !v.IsValid() || !canHoldStruct(v.Type()) || hasMarshaler(v) {
		return nil
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return findLostStruct(v.Elem())
	case reflect.Struct:
		if hasStoredField, hasLostData := scanFields(v, nil); hasLostData && !hasStoredField {
			return v.Type()
		}
		for field := range stablejson.FieldValues(v) {
			if lost := findLostStruct(field); lost != nil {
				return lost
			}
		}
		return nil
	}
	if !canHoldStruct(v.Type().Elem()) {
		return nil
	}
	for _, element := range v.Seq2() {
		if lost := findLostStruct(element); lost != nil {
			return lost
		}
	}
	return nil
}

// canHoldStruct reports whether a value of type t may be or contain a struct with data.
func canHoldStruct(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Array, reflect.Map:
		return true
	}
	return t.Kind() == reflect.Struct && !isSyncType(t)
}

// isSyncType reports whether t only coordinates goroutines. Its state is not a job's data.
func isSyncType(t reflect.Type) bool {
	switch t {
	case reflect.TypeFor[sync.Mutex](), reflect.TypeFor[sync.RWMutex](),
		reflect.TypeFor[sync.Once](), reflect.TypeFor[sync.WaitGroup]():
		return true
	}
	return false
}

// hasMarshaler reports whether the encoder calls a method of v.
func hasMarshaler(v reflect.Value) bool {
	if !v.CanInterface() {
		return false
	}
	_, form, _ := stablejson.Current.OwnEncoding(v) // the encoder has already accepted v
	return form != stablejson.NoForm
}

// scanFields reports whether a struct has a field that JSON can store, and whether it has an
// unexported field that is not zero. It includes the fields of embedded structs. outer has the
// types that embed v, because a struct may embed a pointer to itself.
func scanFields(v reflect.Value, outer []reflect.Type) (hasStoredField, hasLostData bool) {
	if slices.Contains(outer, v.Type()) {
		return false, false
	}
	for field, value := range v.Fields() {
		tag := field.Tag.Get("json")
		name, _, _ := strings.Cut(tag, ",")
		embedded, isEmbedded := embeddedStruct(field, value)
		switch {
		case tag == "-" || field.Name == "_" || isSyncType(field.Type):
		case isEmbedded && name == "":
			hasStored, hasLost := scanFields(embedded, append(outer, v.Type()))
			hasStoredField = hasStoredField || hasStored
			hasLostData = hasLostData || hasLost
		case isEmbedded || field.IsExported():
			hasStoredField = true
		case !value.IsZero():
			hasLostData = true
		}
	}
	return hasStoredField, hasLostData
}

// embeddedStruct returns the struct that a field embeds. For a nil pointer, that is a zero struct.
func embeddedStruct(field reflect.StructField, value reflect.Value) (reflect.Value, bool) {
	if value.Kind() == reflect.Pointer && value.IsNil() {
		value = reflect.Zero(field.Type.Elem())
	} else {
		value = reflect.Indirect(value)
	}
	return value, field.Anonymous && value.Kind() == reflect.Struct
}
