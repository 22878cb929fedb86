package client

import (
	"bytes"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
)

// checkStrings returns an error if its argument in has a string that is not valid UTF-8. Package
// json replaces invalid bytes by U+FFFD, so different strings would become equal. text is the
// argument's JSON encoding.
func checkStrings(text []byte, in any) error {
	// Package json writes the character itself, or an escape under GOEXPERIMENT=nojsonv2.
	if !bytes.Contains(text, []byte(`\ufffd`)) && !bytes.Contains(text, []byte("\ufffd")) {
		return nil
	}
	if s := brokenString(reflect.ValueOf(in)); s != "" {
		return fmt.Errorf("the string %.40q is not valid UTF-8; use []byte for binary data", s)
	}
	return nil
}

// brokenString returns a string in the JSON of v that is not UTF-8, or "" if there is none.
func brokenString(v reflect.Value) (s string) {
	if !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		return ""
	}
	if v.CanInterface() {
		own := v
		if v.CanAddr() {
			own = v.Addr()
		}
		switch own := own.Interface().(type) {
		case json.Marshaler:
			return ""
		case encoding.TextMarshaler:
			text, _ := own.MarshalText() // cannot fail: it succeeded when v was encoded
			v = reflect.ValueOf(string(text))
		}
	}
	look := func(part reflect.Value) {
		if s == "" {
			s = brokenString(part)
		}
	}
	switch v.Kind() {
	case reflect.String:
		if notUTF8(v.String()) {
			return v.String()
		}
	case reflect.Pointer, reflect.Interface:
		look(v.Elem())
	case reflect.Slice, reflect.Array, reflect.Map:
		if v.Kind() == reflect.Slice && v.Type().Elem() == reflect.TypeFor[byte]() {
			return "" // binary data has no strings, and may be large
		}
		for key, value := range v.Seq2() {
			look(key)
			look(value)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); (f.IsExported() || f.Anonymous) && f.Tag.Get("json") != "-" {
				look(v.Field(i))
			}
		}
	}
	return s
}
