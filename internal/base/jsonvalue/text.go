package jsonvalue

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"unicode/utf8"
)

// CheckStrings returns an error if v contains a string that is not valid UTF-8. text is the JSON
// encoding of v. Package json replaces invalid bytes with U+FFFD, so different strings would become
// equal.
func CheckStrings(text []byte, v any) error {
	if !utf8.Valid(text) {
		return errors.New("the output of a MarshalJSON method is not valid UTF-8")
	}
	if !bytes.Contains(text, []byte(`\ufffd`)) {
		return nil
	}
	return CheckValue(v)
}

// CheckValue is like CheckStrings for a value that another encoder has encoded without an error. It
// always searches the whole value, and does not check the output of MarshalJSON methods.
func CheckValue(v any) error { return checkValue(reflect.ValueOf(v)) }

func checkValue(v reflect.Value) (err error) {
	if !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		return nil
	}
	if v.CanInterface() {
		own := v
		if v.CanAddr() {
			own = v.Addr()
		}
		switch own := own.Interface().(type) {
		case json.Marshaler:
			return nil
		case encoding.TextMarshaler:
			text, _ := own.MarshalText() // this call already succeeded when v was marshalled
			v = reflect.ValueOf(string(text))
		}
	}
	check := func(part reflect.Value) {
		if err == nil {
			err = checkValue(part)
		}
	}
	switch v.Kind() {
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return fmt.Errorf("the string %.40q is not valid UTF-8; use []byte for binary data", v.String())
		}
	case reflect.Pointer, reflect.Interface:
		check(v.Elem())
	case reflect.Slice, reflect.Array:
		if v.Type().Elem() == reflect.TypeFor[byte]() {
			return nil // binary data has no strings, and may be large
		}
		for i := range v.Len() {
			check(v.Index(i))
		}
	case reflect.Map:
		for rows := v.MapRange(); rows.Next(); {
			check(rows.Key())
			check(rows.Value())
		}
	case reflect.Struct:
		for _, m := range membersOf(v.Type()) {
			// A field behind a nil embedded pointer gives the zero Value, which check skips.
			field, _ := v.FieldByIndexErr(m.field.Index)
			check(field)
		}
	}
	return err
}
