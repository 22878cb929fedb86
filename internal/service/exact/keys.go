package exact

import (
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unsafe"
)

// key is how the keys of a map are written: as texts in the order of the keys. Numbers go by size,
// texts by their bytes, times by their instants, arrays and structs field by field.
type key struct {
	Type   reflect.Type // not embedded: its Method would keep the linker from dropping unused methods
	fields []int        // of a struct, without blanks
	parts  []*key
}

func keyOf(t reflect.Type, path string) (*key, error) {
	k := &key{Type: t}
	if t == timeType {
		return k, nil
	}
	add := func(of reflect.Type) error {
		part, err := keyOf(of, path)
		k.parts = append(k.parts, part)
		return err
	}
	switch t.Kind() {
	case reflect.Bool, reflect.String, reflect.Float32, reflect.Float64,
		reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64, reflect.Uintptr,
		reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return k, nil
	case reflect.Array:
		return k, add(t.Elem())
	case reflect.Struct:
		for i := range t.NumField() {
			if f := t.Field(i); f.Name != "_" {
				if err := add(f.Type); err != nil {
					return nil, err
				}
				k.fields = append(k.fields, i)
			}
		}
		return k, nil
	}
	return nil, fmt.Errorf("%s cannot be saved: %s is not a valid key type; use numbers, strings, "+
		"times, or arrays and structs of them", path, t)
}

// kind is what data says of the keys of a map. The order of a struct's fields is part of it.
func (k *key) kind() string {
	if k.Type == timeType {
		return "t"
	}
	switch k.Type.Kind() {
	case reflect.Array:
		return "(" + strconv.Itoa(k.Type.Len()) + k.parts[0].kind() + ")"
	case reflect.Struct:
		text := "("
		for i, part := range k.parts {
			text += k.Type.Field(k.fields[i]).Name + " " + part.kind() + ","
		}
		return text + ")"
	}
	kind, _ := kindOf(k.Type, "", 0)
	return kind
}

// hasTime says whether there is a time in such keys.
func (k *key) hasTime() bool {
	return k.Type == timeType || slices.ContainsFunc(k.parts, (*key).hasTime)
}

// length is how many parts an array or a struct has.
func (k *key) length() int {
	if k.Type.Kind() == reflect.Array {
		return k.Type.Len()
	}
	return len(k.fields)
}

// at is a part of an array or a struct.
func (k *key) at(v reflect.Value, i int) (*key, reflect.Value) {
	if k.Type.Kind() == reflect.Array {
		return k.parts[0], v.Index(i)
	}
	return k.parts[i], v.Field(k.fields[i])
}

// place is where the row of a key is, as part of a path.
func (k *key) place(text string) string {
	v := k.read(text)
	if v.Kind() == reflect.String {
		return "[" + strconv.Quote(v.String()) + "]"
	}
	return fmt.Sprintf("[%v]", v)
}

// of returns the text of a key.
func (k *key) of(v reflect.Value) string {
	if k.Type.Kind() == reflect.String {
		return v.String()
	}
	return string(k.append(nil, v))
}

func (k *key) append(dst []byte, v reflect.Value) []byte {
	const sign = 1 << 63
	if k.Type == timeType {
		at := (*time.Time)(unsafe.Pointer(v.UnsafeAddr()))
		dst = binary.BigEndian.AppendUint64(dst, uint64(at.Unix())^sign)
		return binary.BigEndian.AppendUint32(dst, uint32(at.Nanosecond()))
	}
	switch k.Type.Kind() {
	case reflect.String:
		// A text ends with 0 1, and a 0 in it is 0 255: it comes before all that begin with it.
		return append(append(dst, strings.ReplaceAll(v.String(), "\x00", "\x00\xff")...), 0, 1)
	case reflect.Array, reflect.Struct:
		for i := range k.length() {
			part, at := k.at(v, i)
			dst = part.append(dst, at)
		}
		return dst
	case reflect.Bool:
		if v.Bool() {
			return append(dst, 1)
		}
		return append(dst, 0)
	case reflect.Float32, reflect.Float64:
		n := math.Float64bits(v.Float() + 0) // -0 is the same key as 0
		if n&sign != 0 {
			n = ^n
		} else {
			n |= sign
		}
		return binary.BigEndian.AppendUint64(dst, n)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return binary.BigEndian.AppendUint64(dst, uint64(v.Int())^sign)
	}
	return binary.BigEndian.AppendUint64(dst, v.Uint())
}

// fit is how well the numbers of a stored key fit the key's type. A higher value is worse.
type fit int

const (
	fits fit = iota
	rounded
	overflows
)

// key returns the key of a stored text, and reports whether the text is well-formed. It fails the
// decoder if the key's type cannot hold the key.
func (d *Decoder) key(k *key, text string) (reflect.Value, bool) {
	var worst fit
	v, ok := k.parse(text, &worst)
	if ok && (worst == overflows || worst == rounded && !d.rounds) {
		d.mismatch("a stored key has a number that %s cannot hold", k.Type)
	}
	return v, ok
}

// read returns the key of a text that k.of has returned.
func (k *key) read(text string) reflect.Value {
	v, _ := k.parse(text, new(fit))
	return v
}

// parse returns the key of a text, and reports whether the text is well-formed. It raises *worst
// for a number that does not fit.
func (k *key) parse(text string, worst *fit) (reflect.Value, bool) {
	v := reflect.New(k.Type).Elem()
	if k.Type.Kind() == reflect.String {
		v.SetString(text)
		return v, true
	}
	rest, ok := k.take(text, v, worst)
	return v, ok && rest == ""
}

func (k *key) take(text string, v reflect.Value, worst *fit) (rest string, ok bool) {
	const sign = 1 << 63
	if k.Type == timeType {
		if len(text) < 12 {
			return "", false
		}
		seconds := int64(binary.BigEndian.Uint64([]byte(text[:8])) ^ sign)
		ns := int64(binary.BigEndian.Uint32([]byte(text[8:12])))
		v.Set(reflect.ValueOf(time.Unix(seconds, ns).UTC()))
		return text[12:], ns < 1e9
	}
	switch k.Type.Kind() {
	case reflect.String:
		for i := 0; i+1 < len(text); i++ {
			if text[i] != 0 {
				continue
			}
			if text[i+1] == 1 {
				v.SetString(strings.ReplaceAll(text[:i], "\x00\xff", "\x00"))
				return text[i+2:], true
			}
			if i++; text[i] != 0xff {
				break
			}
		}
		return "", false
	case reflect.Array, reflect.Struct:
		rest, ok = text, true
		for i := 0; ok && i < k.length(); i++ {
			part, at := k.at(v, i)
			at = reflect.NewAt(at.Type(), unsafe.Pointer(at.UnsafeAddr())).Elem() // also if it has no export
			rest, ok = part.take(rest, at, worst)
		}
		return rest, ok
	case reflect.Bool:
		if text == "" || text[0] > 1 {
			return "", false
		}
		v.SetBool(text[0] == 1)
		return text[1:], true
	}
	if len(text) < 8 {
		return "", false
	}
	n := binary.BigEndian.Uint64([]byte(text[:8]))
	switch k.Type.Kind() {
	case reflect.Float32, reflect.Float64:
		if n&sign != 0 {
			n ^= sign
		} else {
			n = ^n
		}
		f := math.Float64frombits(n)
		v.SetFloat(f)
		if !sameFloat(v.Float(), f) {
			*worst = max(*worst, rounded)
		}
		return text[8:], true
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		i := int64(n ^ sign)
		if v.OverflowInt(i) {
			*worst = overflows
		}
		v.SetInt(i)
		return text[8:], true
	}
	if v.OverflowUint(n) {
		*worst = overflows
	}
	v.SetUint(n)
	return text[8:], true
}

var keys sync.Map // *key by reflect.Type

// mustKey is keyOf a type that was found fit when the program started.
func mustKey[K any]() *key {
	t := reflect.TypeFor[K]()
	if k, ok := keys.Load(t); ok {
		return k.(*key)
	}
	k, err := keyOf(t, t.String())
	if err != nil {
		panic(err)
	}
	keys.Store(t, k)
	return k
}
