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

// CheckStrings returns an error if v, whose JSON is text, has a string that is not UTF-8. Package
// json replaces such bytes, so different strings would become equal.
func CheckStrings(text []byte, v any) error {
	if !utf8.Valid(text) {
		return errors.New("the output of a MarshalJSON method is not valid UTF-8")
	}
	if !bytes.Contains(text, []byte(`\ufffd`)) {
		return nil
	}
	return checkStrings(reflect.ValueOf(v))
}

func checkStrings(v reflect.Value) (err error) {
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
			text, _ := own.MarshalText() // it succeeded when the value was marshalled
			v = reflect.ValueOf(string(text))
		}
	}
	check := func(part reflect.Value) {
		if err == nil {
			err = checkStrings(part)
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
			field, _ := v.FieldByIndexErr(m.field.Index) // the zero Value behind a nil embedded pointer
			check(field)
		}
	}
	return err
}
