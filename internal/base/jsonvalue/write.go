package jsonvalue

import (
	"bytes"
	"encoding/json"
	"reflect"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// Write writes the value at p. A slice or a map that is nil is an empty one: callers in other
// languages cannot loop over null.
func Write(d stablejson.Dialect, p any) ([]byte, error) {
	text, err := d.MarshalPlain(p)
	if err != nil {
		return nil, err
	}
	t := reflect.TypeOf(p).Elem()
	if text, err = filled(d, text, t); err != nil {
		return nil, err
	}
	return reform(d, text, t, written)
}

// filled puts [] and {} in the place of each null that stands for a slice or a map.
func filled(d stablejson.Dialect, text json.RawMessage, t reflect.Type) (json.RawMessage, error) {
	switch {
	case !bytes.Contains(text, []byte("null")) || writesItself(d, t) || t.Kind() == reflect.Interface:
		return text, nil
	case string(text) != "null":
		return inside(text, t, func(_ string, value json.RawMessage, t reflect.Type) (
			json.RawMessage, error,
		) {
			return filled(d, value, t)
		})
	case t.Kind() == reflect.Map:
		return []byte("{}"), nil
	case t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8:
		return []byte("[]"), nil
	}
	return text, nil
}

// Plain is json.Marshal, but & and < stay as they are, and all releases of Go give equal bytes.
func Plain(v any) ([]byte, error) { return stablejson.Current.MarshalPlain(v) }
