package jsonvalue

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// CheckStrings returns an error if v contains a string that is not valid UTF-8. text is the JSON
// encoding of v. Package json replaces invalid bytes with U+FFFD, so different strings would become
// equal.
func CheckStrings(d stablejson.Dialect, text []byte, v any) error {
	if !utf8.Valid(text) {
		return errors.New("the output of a MarshalJSON method is not valid UTF-8")
	}
	if !bytes.Contains(text, []byte(`\ufffd`)) {
		return nil
	}
	return checkValue(d, reflect.ValueOf(v))
}

// CheckValue is like CheckStrings for a value that another encoder has encoded without an error. It
// always searches the whole value, and does not check the output of MarshalJSON methods.
func CheckValue(v any) error { return checkValue(stablejson.Current, reflect.ValueOf(v)) }

func checkValue(d stablejson.Dialect, v reflect.Value) (err error) {
	if !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		return nil
	}
	v = ownText(d, v)
	check := func(part reflect.Value) {
		if err == nil {
			err = checkValue(d, part)
		}
	}
	switch v.Kind() {
	case reflect.String:
		return checkString(v.String())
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
			err = cmp.Or(err, checkKey(d, rows.Key()))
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

func checkKey(d stablejson.Dialect, key reflect.Value) error {
	if d == stablejson.Go126 || !key.CanInterface() {
		return checkValue(d, key)
	}
	name, isOwn, _ := d.OwnKey(key) // this call already succeeded when the map was marshalled
	if !isOwn && key.Kind() == reflect.String {
		name = key.String()
	}
	return checkString(name)
}

func checkString(s string) error {
	if !utf8.ValidString(s) {
		return fmt.Errorf("the string %.40q is not valid UTF-8; use []byte for binary data", s)
	}
	return nil
}

// ownText returns the value to check in place of v: its text if it encodes itself as one, the zero
// Value if it writes its own JSON, and otherwise v.
func ownText(d stablejson.Dialect, v reflect.Value) reflect.Value {
	if !v.CanInterface() {
		return v
	}
	if d == stablejson.Go126 {
		return ownTextOfGo126(v)
	}
	text, form, _ := d.OwnEncoding(v) // this call already succeeded when v was marshalled
	switch form {
	case stablejson.JSONForm:
		return reflect.Value{}
	case stablejson.TextForm:
		return reflect.ValueOf(string(text))
	}
	return v
}

// ownTextOfGo126 is ownText for the results of old log entries, whose verdict must not change.
func ownTextOfGo126(v reflect.Value) reflect.Value {
	own := v
	if v.CanAddr() {
		own = v.Addr()
	}
	switch own := own.Interface().(type) {
	case json.Marshaler:
		return reflect.Value{}
	case encoding.TextMarshaler:
		text, _ := own.MarshalText() // this call already succeeded when v was marshalled
		return reflect.ValueOf(string(text))
	}
	return v
}
