package client

import (
	"context"
	"encoding"
	"encoding/json"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync"
)

// checkedJobTypes has a key for each reflect.Type that warnOfEmptyJobs has checked.
var checkedJobTypes sync.Map

// warnOfEmptyJobs logs a warning, once for each type, if JSON loses all the data of a job's type.
// This is not an error, because a program that ignores its jobs' values still works. c may be nil.
func warnOfEmptyJobs(c *Client, stack string, t reflect.Type) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if _, isChecked := checkedJobTypes.LoadOrStore(t, true); isChecked || !losesAllFields(t) {
		return
	}
	err := fmt.Errorf("the job type %v has no exported field, so each job of stack %q is stored as "+
		"{}, and runs with zero values. Begin the names of its fields with capital letters", t, stack)
	if c == nil {
		logError(err)
		return
	}
	c.log(context.Background(), "job type without an exported field", err, slog.String("stack", stack))
}

// jsonCodecs are the interfaces by which a type encodes or decodes its unexported fields.
var jsonCodecs = []reflect.Type{
	reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler](),
	reflect.TypeFor[json.Unmarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
}

// losesAllFields reports whether a type is a struct with data in unexported fields, and with no
// field that JSON stores.
func losesAllFields(t reflect.Type) bool {
	if t.Kind() != reflect.Struct || slices.ContainsFunc(jsonCodecs, reflect.PointerTo(t).Implements) {
		return false
	}
	hasLostField := false
	for _, field := range reflect.VisibleFields(t) {
		tag := field.Tag.Get("json")
		if tag == "-" || field.Name == "_" || tag == "" && isEmbeddedStruct(field) {
			continue // VisibleFields lists an embedded struct's fields separately
		}
		if field.IsExported() || isEmbeddedStruct(field) {
			return false
		}
		hasLostField = hasLostField || field.Type.Size() > 0
	}
	return hasLostField
}

func isEmbeddedStruct(field reflect.StructField) bool {
	t := field.Type
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return field.Anonymous && t.Kind() == reflect.Struct
}
