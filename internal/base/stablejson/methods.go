package stablejson

import (
	"bytes"
	"encoding"
	"encoding/json"
	"reflect"
	"strconv"
)

// Form is the kind of output that a value's own method has returned.
type Form int

// The forms of OwnEncoding.
const (
	NoForm   Form = iota // no method encodes the value
	JSONForm             // a JSON value
	TextForm             // the content of a JSON string
)

// OwnEncoding returns the output of the method that encodes v, if there is one.
func (d Dialect) OwnEncoding(v reflect.Value) ([]byte, Form, error) {
	return d.callMethod(v, infoOf(v.Type()), false)
}

// callMethod is OwnEncoding for a caller that has the typeInfo of v. quoted is set for a field with
// the option "string".
func (d Dialect) callMethod(v reflect.Value, info *typeInfo, quoted bool) ([]byte, Form, error) {
	methods := d.valueMethods(v, info)
	if !methods.Has(Encodes) {
		return nil, NoForm, nil
	}
	// Check for nil first, because an assertion panics for an unexported embedded pointer.
	if isNilPointer(v) || v.Kind() == reflect.Interface && v.IsNil() {
		return []byte("null"), JSONForm, nil
	}
	receiver := receiverOf(v, info, methods)
	if methods.Has(MarshalJSONTo) {
		text, declined, err := callMarshalJSONTo(receiver.(marshalerTo), quoted)
		if !declined {
			return text, JSONForm, wrapMethodError("MarshalJSONTo", v.Type(), err)
		}
	}
	switch {
	case methods.Has(MarshalJSON):
		text, err := callMarshalJSON(receiver.(json.Marshaler))
		return text, JSONForm, wrapMethodError("MarshalJSON", v.Type(), err)
	case methods.Has(EncodesText):
		text, name, err := callTextMethod(receiver, methods)
		return text, TextForm, wrapMethodError(name, v.Type(), err)
	}
	return nil, NoForm, nil
}

// receiverOf returns v, or a pointer to v or to a copy of it, which has the encoding methods among
// the given ones.
func receiverOf(v reflect.Value, info *typeInfo, methods Methods) any {
	switch {
	case v.CanAddr() && info.pointerMethods.Has(Encodes):
		return v.Addr().Interface()
	case (methods &^ info.valueMethods).Has(Encodes):
		pointer := reflect.New(v.Type())
		pointer.Elem().Set(v)
		return pointer.Interface()
	}
	return v.Interface()
}

// callMarshalJSON returns the output of the method without whitespace.
func callMarshalJSON(m json.Marshaler) ([]byte, error) {
	text, err := m.MarshalJSON()
	if err != nil {
		return nil, err
	}
	var compact bytes.Buffer
	err = json.Compact(&compact, text)
	return compact.Bytes(), err
}

// callTextMethod calls the preferred one of AppendText and MarshalText, and also returns its name.
func callTextMethod(receiver any, methods Methods) (text []byte, name string, err error) {
	if methods.Has(MarshalText) && !(methods.Has(AppendText) && hasPromotedMarshalText(receiver)) {
		text, err = receiver.(encoding.TextMarshaler).MarshalText()
		return text, "MarshalText", err
	}
	text, err = receiver.(encoding.TextAppender).AppendText(nil)
	return text, "AppendText", err
}

// hasPromotedMarshalText reports whether a struct's MarshalText behaves like that of an embedded
// field, and so probably is that method. Reflection does not show where a method is declared.
func hasPromotedMarshalText(receiver any) bool {
	v := reflect.Indirect(reflect.ValueOf(receiver))
	embedded := infoOf(v.Type()).embedded
	if len(embedded) == 0 {
		return false
	}
	addressable := reflect.New(v.Type()).Elem()
	addressable.Set(v)
	for _, i := range embedded {
		field := addressable.Field(i)
		field = reflect.NewAt(field.Type(), field.Addr().UnsafePointer()) // it may be unexported
		if kind := field.Elem().Kind(); kind == reflect.Pointer || kind == reflect.Interface {
			field = field.Elem()
		}
		hasMethod := field.Type().Implements(methodInterfaces[MarshalText])
		if hasMethod && tryMarshalText(field.Interface()) == tryMarshalText(receiver) {
			return true
		}
	}
	return false
}

// textOutcome is the result of a MarshalText. It is zero after an error or a panic.
type textOutcome struct {
	text string
	ok   bool
}

func tryMarshalText(receiver any) (outcome textOutcome) {
	defer func() { _ = recover() }() // an embedded pointer may be nil
	text, err := receiver.(encoding.TextMarshaler).MarshalText()
	if err != nil {
		return textOutcome{}
	}
	return textOutcome{string(text), true}
}

// OwnKey returns the output of the method that encodes a map key. ok is false if there is none.
func (d Dialect) OwnKey(key reflect.Value) (name string, ok bool, err error) {
	methods := d.keyMethods(key.Type())
	if methods == 0 || isNilPointer(key) {
		return "", methods != 0, nil
	}
	text, _, err := callTextMethod(receiverOf(key, infoOf(key.Type()), methods), methods)
	return string(text), true, err
}

// formatKey returns the name of a map's member. The key's type must pass isKeyType.
func (d Dialect) formatKey(key reflect.Value) (string, error) {
	name, isOwn, err := d.OwnKey(key)
	switch {
	case isOwn:
		return name, err
	case key.Kind() == reflect.String:
		return key.String(), nil
	case key.CanInt():
		return strconv.FormatInt(key.Int(), 10), nil
	}
	return strconv.FormatUint(key.Uint(), 10), nil
}

// methodError is json.MarshalerError with the text of Go 1.26.
type methodError struct {
	method string
	kind   reflect.Type
	err    error
}

// wrapMethodError returns a methodError, or nil if err is nil.
func wrapMethodError(method string, t reflect.Type, err error) error {
	if err == nil {
		return nil
	}
	return &methodError{method, t, err}
}

// Error does not use package fmt, which would prefer a Format method of the cause.
func (e *methodError) Error() string {
	return "json: error calling " + e.method + " for type " + TypeName(e.kind) + ": " + e.err.Error()
}

func (e *methodError) Unwrap() error { return e.err }
