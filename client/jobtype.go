package client

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// checkStoredData refuses a job that has data in a struct without an exported field, at any depth.
// JSON stores such a struct as {}, unless it is embedded, so most jobs need no search.
func checkStoredData(job reflect.Value, encoded []byte) error {
	if !bytes.Contains(encoded, []byte("{}")) && !mayEmbedLostStruct(job.Type()) {
		return nil
	}
	lost := findLostStruct(job)
	if lost == nil {
		return nil
	}
	e := invalidOptions(fmt.Sprintf("The type %v has no exported field, so JSON omits its data, "+
		"and the job would lose that data.", lost))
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
		if lost := findLostEmbedding(v); lost != nil {
			return lost
		}
		for field := range stablejson.FieldValues(v) {
			if lost := findLostStruct(field); lost != nil {
				return lost
			}
		}
		return nil
	}
	for _, element := range v.Seq2() {
		if lost := findLostStruct(element); lost != nil {
			return lost
		}
	}
	return nil
}

// findLostEmbedding returns the type of an embedded struct of v that has data, but adds no field to
// the JSON of v, or nil.
func findLostEmbedding(v reflect.Value) reflect.Type {
	for _, index := range opaqueEmbeddings(v.Type()) {
		field, err := v.FieldByIndexErr(index) // it fails at a nil embedded pointer
		if err != nil || field.IsZero() {
			continue
		}
		field = reflect.Indirect(field)
		if _, hasLostData := scanFields(field, nil); hasLostData {
			return field.Type()
		}
	}
	return nil
}

var embeddingsByType sync.Map // caches opaqueEmbeddings

// opaqueEmbeddings returns the indexes of the embedded structs of t that have no field that JSON
// stores. It ignores an unexported embedded type, which is as private as an unexported field.
func opaqueEmbeddings(t reflect.Type) (indexes [][]int) {
	if cached, ok := embeddingsByType.Load(t); ok {
		return cached.([][]int)
	}
	for _, field := range reflect.VisibleFields(t) {
		zero, isEmbedded := embeddedStruct(field, reflect.Zero(field.Type))
		if !isEmbedded || !field.IsExported() || isSyncType(zero.Type()) || !isPromoted(t, field.Index) {
			continue
		}
		if hasStoredField, _ := scanFields(zero, nil); !hasStoredField {
			indexes = append(indexes, field.Index)
		}
	}
	embeddingsByType.Store(t, indexes)
	return indexes
}

// isPromoted reports whether no tag names or skips one of the embedded fields on a path within t.
func isPromoted(t reflect.Type, index []int) bool {
	for depth := range index {
		if name, _, _ := strings.Cut(t.FieldByIndex(index[:depth+1]).Tag.Get("json"), ","); name != "" {
			return false
		}
	}
	return true
}

var embedsByJobType sync.Map // caches mayEmbedLostStruct

// mayEmbedLostStruct reports whether a job's type contains a struct with opaqueEmbeddings, or an
// interface, which may hold such a struct.
func mayEmbedLostStruct(job reflect.Type) bool {
	if cached, ok := embedsByJobType.Load(job); ok {
		return cached.(bool)
	}
	embeds := slices.ContainsFunc(jsonvalue.EncodedTypes(job), func(t reflect.Type) bool {
		return t.Kind() == reflect.Interface || t.Kind() == reflect.Struct && len(opaqueEmbeddings(t)) > 0
	})
	embedsByJobType.Store(job, embeds)
	return embeds
}

// canHoldStruct reports whether a value of type t may be or contain a struct with data.
func canHoldStruct(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Slice, reflect.Array, reflect.Map:
		return isComposite(t.Elem())
	}
	return isComposite(t) && !isSyncType(t)
}

func isComposite(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Array, reflect.Map, reflect.Struct:
		return true
	}
	return false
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
