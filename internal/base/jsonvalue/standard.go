package jsonvalue

import (
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"io"
	"reflect"
	"slices"
	"sync"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// WriteStandard writes v as json.Marshal does, for a job or a call by name. It does not escape <, >
// and &. Like the dialect stablejson.Current, it also calls the encoding methods that json.Marshal
// skips although json.Unmarshal calls their counterparts.
func WriteStandard(to io.Writer, v any) error {
	if v != nil && maySkipMethods(reflect.TypeOf(v)) {
		return jsonv2.MarshalWrite(to, v, standardOptions, skippedMethodsOption)
	}
	return jsonv2.MarshalWrite(to, v, standardOptions)
}

var (
	standardOptions = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsontext.EscapeForHTML(false))

	// Package json passes a pointer to these functions, even for a value that is not addressable.
	skippedMethodsOption = jsonv2.WithMarshalers(jsonv2.JoinMarshalers(
		jsonv2.MarshalToFunc(callSkippedMethod[jsonv2.UnmarshalerFrom]),
		jsonv2.MarshalToFunc(callSkippedMethod[json.Unmarshaler]),
		jsonv2.MarshalToFunc(callSkippedMethod[encoding.TextUnmarshaler]),
	))
)

// callSkippedMethod encodes the value behind a pointer if package json might skip its method.
// Otherwise it returns errors.ErrUnsupported, which leaves the value to package json.
func callSkippedMethod[P any](e *jsontext.Encoder, pointer P) error {
	v := reflect.ValueOf(pointer).Elem()
	asValue, asKey := stablejson.SkippedByStandard(v.Type())
	kind, length := e.StackIndex(e.StackDepth())
	isKey := kind == '{' && length%2 == 0
	switch {
	case isKey && asKey:
		name, _, err := stablejson.Current.OwnKey(v)
		if err != nil {
			return err
		}
		return e.WriteToken(jsontext.String(name))
	case !isKey && asValue:
		return jsonv2.MarshalEncode(e, pointer, jsonv2.WithMarshalers(nil))
	}
	return errors.ErrUnsupported
}

var skippingTypes sync.Map // caches maySkipMethods by type

// maySkipMethods reports whether a value of type t needs skippedMethodsOption, which is slow.
func maySkipMethods(t reflect.Type) bool {
	if cached, ok := skippingTypes.Load(t); ok {
		return cached.(bool)
	}
	values, keys := typesWithin(t, stablejson.Encodes)
	maySkip := slices.ContainsFunc(append(values, keys...), func(t reflect.Type) bool {
		asValue, asKey := stablejson.SkippedByStandard(t)
		return asValue || asKey && slices.Contains(keys, t) || t.Kind() == reflect.Interface
	})
	skippingTypes.Store(t, maySkip)
	return maySkip
}
