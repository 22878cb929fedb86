package stablejson

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Marshal returns the JSON of v, as json.Marshal does.
func (d Dialect) Marshal(v any) ([]byte, error) { return d.marshal(v, true) }

// MarshalPlain is like Marshal, but does not escape <, > and &.
func (d Dialect) MarshalPlain(v any) ([]byte, error) { return d.marshal(v, false) }

func (d Dialect) marshal(v any, escapeHTML bool) ([]byte, error) {
	e := encoder{dialect: d, escapeHTML: escapeHTML, text: make([]byte, 0, 64)}
	if err := e.encode(reflect.ValueOf(v), false); err != nil {
		return nil, err
	}
	return e.text, nil
}

// encoder appends values to text.
type encoder struct {
	text       []byte
	dialect    Dialect
	escapeHTML bool
	depth      int                // the number of pointers, maps and slices around the value
	visiting   map[reference]bool // those of them that are deeper than cycleDepth
}

// reference identifies a pointer, a map or a slice.
type reference struct {
	kind    reflect.Type
	address uintptr
	length  int
}

// cycleDepth is the depth at which the search for cycles begins, so most values do not pay for it.
const cycleDepth = 1000

// encode appends a value. quoted is set for a field with the option "string".
func (e *encoder) encode(v reflect.Value, quoted bool) error {
	if !v.IsValid() {
		e.text = append(e.text, "null"...)
		return nil
	}
	return e.encodeAs(v, infoOf(v.Type()), quoted)
}

// encodeAs is encode for a caller that has the typeInfo of v.
func (e *encoder) encodeAs(v reflect.Value, info *typeInfo, quoted bool) error {
	own, form, err := e.dialect.callMethod(v, info, quoted)
	if err != nil {
		return err
	}
	if form != NoForm {
		e.appendOwn(own, form)
		return nil
	}
	switch v.Kind() {
	case reflect.Interface:
		return e.encode(v.Elem(), quoted)
	case reflect.Struct:
		return e.encodeStruct(v, info)
	case reflect.Array:
		return e.encodeList(v)
	case reflect.Pointer, reflect.Map, reflect.Slice:
		return e.encodeReference(v, quoted)
	}
	return e.encodeScalar(v, quoted)
}

// appendOwn appends the output of a value's own method.
func (e *encoder) appendOwn(own []byte, form Form) {
	switch {
	case form == TextForm:
		e.text = appendString(e.text, string(own), e.escapeHTML)
	case e.escapeHTML:
		escaped := bytes.NewBuffer(e.text)
		json.HTMLEscape(escaped, own)
		e.text = escaped.Bytes()
	default:
		e.text = append(e.text, own...)
	}
}

func isNilPointer(v reflect.Value) bool { return v.Kind() == reflect.Pointer && v.IsNil() }

func (e *encoder) encodeStruct(v reflect.Value, info *typeInfo) error {
	e.text = append(e.text, '{')
	first := true
	for i, fieldInfo := range info.fieldInfos() {
		f := &info.fields[i]
		value, err := v.FieldByIndexErr(f.index)
		if err != nil || f.omits(value) { // the error means that an embedded pointer is nil
			continue
		}
		e.appendName(f.name, first)
		first = false
		if err := e.encodeAs(value, fieldInfo, f.quoted); err != nil {
			return err
		}
	}
	e.text = append(e.text, '}')
	return nil
}

// appendName begins a member of an object.
func (e *encoder) appendName(name string, first bool) {
	if !first {
		e.text = append(e.text, ',')
	}
	e.text = append(appendString(e.text, name, e.escapeHTML), ':')
}

// encodeReference appends a pointer, a map or a slice, unless it contains itself.
func (e *encoder) encodeReference(v reflect.Value, quoted bool) error {
	if v.Kind() == reflect.Map && !e.dialect.isKeyType(v.Type().Key()) {
		return &json.UnsupportedTypeError{Type: v.Type()}
	}
	if v.IsNil() {
		e.text = append(e.text, "null"...)
		return nil
	}
	e.depth++
	defer func() { e.depth-- }()
	if e.depth > cycleDepth {
		r := reference{kind: v.Type(), address: v.Pointer()}
		if v.Kind() == reflect.Slice {
			r.length = v.Len()
		}
		if e.visiting[r] {
			return &json.UnsupportedValueError{Value: v, Str: "encountered a cycle via " + TypeName(r.kind)}
		}
		if e.visiting == nil {
			e.visiting = map[reference]bool{}
		}
		e.visiting[r] = true
		defer delete(e.visiting, r)
	}
	switch {
	case v.Kind() == reflect.Pointer:
		return e.encode(v.Elem(), quoted)
	case v.Kind() == reflect.Map:
		return e.encodeMap(v)
	case e.dialect.IsByte(v.Type().Elem()):
		e.text = append(base64.StdEncoding.AppendEncode(append(e.text, '"'), v.Bytes()), '"')
		return nil
	}
	return e.encodeList(v)
}

func (e *encoder) encodeList(v reflect.Value) error {
	e.text = append(e.text, '[')
	info := infoOf(v.Type().Elem())
	for i := range v.Len() {
		if i > 0 {
			e.text = append(e.text, ',')
		}
		if err := e.encodeAs(v.Index(i), info, false); err != nil {
			return err
		}
	}
	e.text = append(e.text, ']')
	return nil
}

func (e *encoder) encodeMap(v reflect.Value) error {
	type member struct {
		name  string
		value reflect.Value
	}
	members := make([]member, 0, v.Len())
	for rows := v.MapRange(); rows.Next(); {
		name, err := e.dialect.formatKey(rows.Key())
		if err != nil {
			return fmt.Errorf("json: encoding error for type %q: %q", TypeName(v.Type()), err.Error())
		}
		members = append(members, member{name, rows.Value()})
	}
	slices.SortFunc(members, func(a, b member) int { return strings.Compare(a.name, b.name) })
	e.text = append(e.text, '{')
	for i, m := range members {
		// The order of two members with one name would differ between nodes.
		if i > 0 && m.name == members[i-1].name && e.dialect != Go126 {
			return fmt.Errorf("json: two keys of a %s have the text %q", TypeName(v.Type()), m.name)
		}
		e.appendName(m.name, i == 0)
		if err := e.encode(m.value, false); err != nil {
			return err
		}
	}
	e.text = append(e.text, '}')
	return nil
}
