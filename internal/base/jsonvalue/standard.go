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

// Verbatim is valid JSON that WriteStandard writes unchanged, if it is the whole value. So an offset
// in its receiver's error is also an offset in the text.
type Verbatim []byte

// WriteStandard writes v as json.Marshal does, for a job or a call by name. It does not escape <, >
// and &. Like the dialect stablejson.Current, it also calls the encoding methods that json.Marshal
// skips although json.Unmarshal calls their counterparts.
func WriteStandard(to io.Writer, v any) error {
	if text, isVerbatim := v.(Verbatim); isVerbatim {
		_, err := to.Write(text)
		return err
	}
	if maySkipMethods(reflect.ValueOf(v), 0) {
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
	case isKey || !asValue:
		return errors.ErrUnsupported
	case stablejson.Current.MethodsOf(v.Type()).Has(stablejson.EncodesJSON):
		return jsonv2.MarshalEncode(e, pointer, jsonv2.WithMarshalers(nil))
	}
	text, _, err := stablejson.Current.OwnEncoding(v)
	if err != nil {
		return err
	}
	return e.WriteToken(jsontext.String(string(text)))
}

// maxSearchDepth ends the search of a value with a cycle, which package json then reports.
const maxSearchDepth = 1000

// maySkipMethods reports whether a value needs skippedMethodsOption, which is slow. It looks into
// the value only where the type has an interface.
func maySkipMethods(v reflect.Value, depth int) bool {
	if !v.IsValid() {
		return false
	}
	contents := contentsOf(v.Type())
	if contents.hasSkippedMethod || !contents.hasInterface {
		return contents.hasSkippedMethod
	}
	if depth > maxSearchDepth {
		return true
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return maySkipMethods(v.Elem(), depth+1)
	case reflect.Struct:
		for _, index := range contents.fields {
			field, err := v.FieldByIndexErr(index) // it fails at a nil embedded pointer
			if err == nil && maySkipMethods(field, depth+1) {
				return true
			}
		}
		return false
	}
	for _, element := range v.Seq2() {
		if maySkipMethods(element, depth+1) {
			return true
		}
	}
	return false
}

// typeContents describes the types within the JSON of a type.
type typeContents struct {
	hasSkippedMethod bool
	hasInterface     bool
	fields           [][]int // of a struct, the indexes of the fields that JSON encodes
}

var contentsByType sync.Map // caches contentsOf

func contentsOf(t reflect.Type) *typeContents {
	if cached, ok := contentsByType.Load(t); ok {
		return cached.(*typeContents)
	}
	contents := new(typeContents)
	values, keys := typesWithin(t, stablejson.Encodes)
	for _, t := range append(values, keys...) {
		asValue, asKey := stablejson.SkippedByStandard(t)
		if asValue || asKey && slices.Contains(keys, t) {
			contents.hasSkippedMethod = true
		}
		if t.Kind() == reflect.Interface {
			contents.hasInterface = true
		}
	}
	if t.Kind() == reflect.Struct {
		contents.fields = stablejson.FieldIndexes(t) // another goroutine may be changing the others
	}
	contentsByType.Store(t, contents)
	return contents
}
