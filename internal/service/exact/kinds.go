package exact

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"unsafe"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// Kinds, as data names them. What a list, a table or a pointer is of stands behind its kind.
const (
	kindBool    = "b"
	kindInt     = "i" // of any size, so that a later release can choose another
	kindUint    = "u"
	kindFloat   = "f"
	kindComplex = "c"
	kindText    = "s"
	kindBytes   = "y"
	kindList    = "["
	kindTable   = "m" // a Go map: its key, and then its value
	kindMap     = "o" // a Map, likewise
	kindPointer = "*"
	kindObject  = "{"
	kindOwn     = "x" // an encoding of its own; its type stands behind it, in brackets
)

// deepest is how many lists may be in each other without a struct between them.
const deepest = 16

func isPart(t reflect.Type) bool {
	return t.Kind() != reflect.Pointer && reflect.PointerTo(t).Implements(reflect.TypeFor[Part]())
}

func kindOf(t reflect.Type, path string, depth int) (string, error) {
	if depth > deepest {
		return "", fmt.Errorf("%s cannot be saved: %s is nested too deeply; if the type is recursive, "+
			"wrap it in a struct", path, t)
	}
	of := func(kind string, parts ...reflect.Type) (string, error) {
		for _, part := range parts {
			inner, err := kindOf(part, path, depth+1)
			if err != nil {
				return "", err
			}
			kind += inner
		}
		return kind, nil
	}
	if isPart(t) {
		p := reflect.New(t).Interface().(Part)
		kind, err := p.ExactKind(path)
		if err != nil {
			return "", err
		}
		return of(kind, p.ExactValue())
	}
	if marshals(t) {
		return kindOwn + "(" + stablejson.TypeName(t) + ")", nil
	}
	switch t.Kind() {
	case reflect.Bool:
		return kindBool, nil
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return kindInt, nil
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		return kindUint, nil
	case reflect.Float32, reflect.Float64:
		return kindFloat, nil
	case reflect.Complex64, reflect.Complex128:
		return kindComplex, nil
	case reflect.String:
		return kindText, nil
	case reflect.Struct:
		return kindObject, nil
	case reflect.Pointer:
		return of(kindPointer, t.Elem())
	case reflect.Slice:
		if isBytes(t) {
			return kindBytes, nil
		}
		return of(kindList, t.Elem())
	case reflect.Array:
		return of(kindList, t.Elem())
	case reflect.Map:
		k, err := keyOf(t.Key(), path)
		if err != nil {
			return "", err
		}
		if k.hasTime() { // Go tells equal instants apart by the addresses of their zones
			return "", fmt.Errorf("%s cannot be saved: a time cannot be the key of a Go map; use "+
				"its UnixMilli, or a drystone.Map", path)
		}
		return of(kindTable+k.kind(), t.Elem())
	}
	if t.Kind() == reflect.Interface {
		return "", fmt.Errorf("%s cannot be saved: it is an interface; for arbitrary JSON, use "+
			"json.RawMessage", path)
	}
	return "", fmt.Errorf("%s cannot be saved: it is a %s", path, t.Kind())
}

func isBytes(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8 && !marshals(t.Elem())
}

// words says what a kind is, for people.
func words(kind string) string {
	if kind == "" {
		return "of an unknown kind"
	}
	rest := kind[1:]
	switch kind[:1] {
	case kindBool:
		return "a bool"
	case kindInt:
		return "an integer"
	case kindUint:
		return "an unsigned integer"
	case kindFloat, kindComplex:
		return "a floating-point number"
	case kindText:
		return "a string"
	case kindBytes:
		return "a byte string"
	case kindList:
		return "a list (each element is " + words(rest) + ")"
	case kindPointer:
		return "a pointer to " + words(rest)
	case kindObject:
		return "a struct"
	case kindOwn:
		return "a " + strings.Trim(rest, "()")
	}
	return "a map"
}

// scalar makes the Type of a number, a truth value or a text.
func (b *builder) scalar(t *Type, _ string) error {
	value := func(p unsafe.Pointer) reflect.Value { return reflect.NewAt(t.of, p).Elem() }
	t.zero = func(p unsafe.Pointer) bool { return value(p).IsZero() }
	tooLarge := func(d *Decoder, n any) { d.mismatch("the stored value %v overflows %s", n, t.of) }
	tooPrecise := func(d *Decoder, n any) {
		if !d.rounds {
			d.mismatch("the stored value %v would be rounded in %s", n, t.of)
		}
	}
	switch t.kind {
	case kindBool:
		t.encode = func(e *Encoder, p unsafe.Pointer) {
			n := uint64(0)
			if *(*bool)(p) {
				n = 1
			}
			e.uint(n)
		}
		t.decode = func(d *Decoder, p unsafe.Pointer) {
			n := d.Byte()
			if n > 1 {
				d.malformed()
			}
			*(*bool)(p) = n == 1
		}
	case kindInt:
		t.encode = func(e *Encoder, p unsafe.Pointer) {
			n := value(p).Int()
			e.uint(uint64(n)<<1 ^ uint64(n>>63)) // small ones are short, also below zero
		}
		t.decode = func(d *Decoder, p unsafe.Pointer) {
			u := d.Uvarint()
			n := int64(u>>1) ^ -int64(u&1)
			if v := value(p); v.OverflowInt(n) {
				tooLarge(d, n)
			} else {
				v.SetInt(n)
			}
		}
	case kindUint:
		t.encode = func(e *Encoder, p unsafe.Pointer) { e.uint(value(p).Uint()) }
		t.decode = func(d *Decoder, p unsafe.Pointer) {
			n := d.Uvarint()
			if v := value(p); v.OverflowUint(n) {
				tooLarge(d, n)
			} else {
				v.SetUint(n)
			}
		}
	case kindFloat:
		t.zero = func(p unsafe.Pointer) bool { return math.Float64bits(value(p).Float()) == 0 } // not -0
		t.encode = func(e *Encoder, p unsafe.Pointer) { e.float(value(p).Float()) }
		t.decode = func(d *Decoder, p unsafe.Pointer) {
			v, f := value(p), d.float()
			v.SetFloat(f)
			if !sameFloat(v.Float(), f) {
				tooPrecise(d, f)
			}
		}
	case kindComplex:
		t.zero = func(p unsafe.Pointer) bool {
			c := value(p).Complex()
			return math.Float64bits(real(c))|math.Float64bits(imag(c)) == 0
		}
		t.encode = func(e *Encoder, p unsafe.Pointer) {
			c := value(p).Complex()
			e.float(real(c))
			e.float(imag(c))
		}
		t.decode = func(d *Decoder, p unsafe.Pointer) {
			v, c := value(p), complex(d.float(), d.float())
			v.SetComplex(c)
			if kept := v.Complex(); !sameFloat(real(kept), real(c)) || !sameFloat(imag(kept), imag(c)) {
				tooPrecise(d, c)
			}
		}
	case kindText:
		t.zero = func(p unsafe.Pointer) bool { return *(*string)(p) == "" }
		t.encode = func(e *Encoder, p unsafe.Pointer) { e.text(*(*string)(p)) }
		t.decode = func(d *Decoder, p unsafe.Pointer) { *(*string)(p) = d.String() }
	}
	t.differ = func(_ *Pairs, p, q unsafe.Pointer) (string, bool) {
		var a, b Encoder // bit for bit: a NaN equals itself
		t.encode(&a, p)
		t.encode(&b, q)
		return "", string(a.buffer) != string(b.buffer)
	}
	return nil
}

func (e *Encoder) float(f float64) {
	e.spill()
	n := math.Float64bits(f)
	for shift := 0; shift < 64; shift += 8 {
		e.buffer = append(e.buffer, byte(n>>shift))
	}
}

func (d *Decoder) float() float64 { return math.Float64frombits(d.Uint64()) }

// sameFloat reports whether two numbers are equal, or are both NaN.
func sameFloat(a, b float64) bool { return a == b || math.IsNaN(a) && math.IsNaN(b) }
