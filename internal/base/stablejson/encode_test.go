//go:build !goexperiment.jsonv2

// These tests compare with the encoder of Go 1.26, which GOEXPERIMENT=nojsonv2 selects. `make
// old-json` runs them.

package stablejson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

type (
	// The types with names that end in Pointer have their method only where they are addressable.
	jsonValue    struct{ S string }
	jsonPointer  struct{ S string }
	textByte     uint8
	textPointer  struct{ S string }
	zeroPointer  struct{ N int }
	namedPointer *int

	Leaf   struct{ X, Y int }
	Middle struct {
		Leaf
		Z int
	}
	Left struct {
		Middle
		A int
		B int `json:"C"`
	}
	Right struct {
		*Middle
		A, C int
	}
	hidden  struct{ H string }
	Diamond struct {
		Left
		*Right
		hidden
		*Diamond
		Leaf `json:"leaf"`
	}
)

func (v jsonValue) MarshalJSON() ([]byte, error) {
	return json.MarshalIndent([]string{v.S}, "", " ")
}

func (v *jsonPointer) MarshalJSON() ([]byte, error) { return []byte(`"` + v.S + `"`), nil }
func (v *textPointer) MarshalText() ([]byte, error) { return []byte(v.S), nil }
func (v *zeroPointer) IsZero() bool                 { return v.N%2 == 0 }

func (b textByte) MarshalText() ([]byte, error) {
	if b == 7 {
		return nil, errors.New("seven")
	}
	return []byte{byte(b)}, nil
}

var leaves = []any{
	false, 0, int8(0), uint8(0), uintptr(0), float32(0), 0.0, "", 0i, json.Number(""), time.Time{},
	json.RawMessage{}, netip.Addr{}, big.Int{}, jsonValue{}, jsonPointer{}, textByte(0), textPointer{},
	zeroPointer{}, namedPointer(nil), Diamond{}, []any{}, []json.Marshaler{},
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func randomType(r *rand.Rand, depth int) reflect.Type {
	switch r.IntN(7) * min(depth, 1) {
	case 1:
		return reflect.PointerTo(randomType(r, depth-1))
	case 2:
		return reflect.SliceOf(randomType(r, depth-1))
	case 3:
		return reflect.ArrayOf(r.IntN(3), randomType(r, depth-1))
	case 4:
		key := pick[any](r, "", "", 0, uint16(0), json.Number(""), 0.0)
		return reflect.MapOf(reflect.TypeOf(key), randomType(r, depth-1))
	case 5, 6:
		fields := make([]reflect.StructField, r.IntN(4))
		for i := range fields {
			tag := pick(r, "", "", "", "-", "a", "F0", "<é>", "€", "a'b") +
				pick(r, "", ",", ",omitempty", ",omitzero", ",string", ",string,omitempty", ",embed")
			fields[i] = reflect.StructField{
				Name: fmt.Sprint("F", i), Type: randomType(r, depth-1),
				Tag: reflect.StructTag(fmt.Sprintf("json:%q", tag)),
			}
		}
		return reflect.StructOf(fields)
	}
	return reflect.TypeOf(pick(r, leaves...))
}

func randomize(r *rand.Rand, v reflect.Value, depth int) {
	if !v.CanSet() || depth == 0 || r.IntN(6) == 0 {
		return
	}
	part := func(t reflect.Type) reflect.Value {
		p := reflect.New(t).Elem()
		randomize(r, p, depth-1)
		return p
	}
	switch {
	case v.Type() == reflect.TypeFor[json.RawMessage]():
		v.SetBytes([]byte(pick(r, ` [1, "<`+"\u2028\xff"+`"] `, "null", "{")))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(r.Int64N(300) - 150)
	case v.CanUint():
		v.SetUint(r.Uint64N(200))
	case v.CanFloat():
		v.SetFloat(pick(r, math.Float64frombits(r.Uint64()), math.Pow10(r.IntN(60)-30), r.NormFloat64(),
			math.Copysign(0, -1), math.Inf(1)))
	case v.Kind() == reflect.String:
		v.SetString(pick(r, "1", "-0.5e+3", "01", "\xff\ufffd\xe2\x80", "\u2028\u2029😀", "<&>\\") +
			pick(r, "", string(rune(r.IntN(160)))))
	case v.Kind() == reflect.Pointer:
		v.Set(part(v.Type().Elem()).Addr())
	case v.Kind() == reflect.Interface && v.NumMethod() > 0:
		v.Set(part(reflect.TypeFor[jsonValue]()))
	case v.Kind() == reflect.Interface:
		v.Set(part(randomType(r, 1)))
	case v.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range r.IntN(4) {
			v.SetMapIndex(part(v.Type().Key()), part(v.Type().Elem()))
		}
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 0, 0))
		for range r.IntN(4) {
			v.Set(reflect.Append(v, part(v.Type().Elem())))
		}
	case v.Kind() == reflect.Array:
		for i := range v.Len() {
			randomize(r, v.Index(i), depth-1)
		}
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			randomize(r, v.Field(i), depth-1)
		}
	}
}

// compareWithGo126 fails the test unless both packages give the same bytes and the same error.
func compareWithGo126(t *testing.T, v any) {
	t.Helper()
	for _, escapeHTML := range []bool{false, true} {
		var want bytes.Buffer
		e := json.NewEncoder(&want)
		e.SetEscapeHTML(escapeHTML)
		wantErr := e.Encode(v)
		got, err := Go126.marshal(v, escapeHTML)
		if !bytes.Equal(got, bytes.TrimSpace(want.Bytes())) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
			t.Fatalf("%T: got %q, %v; want %q, %v", v, got, err, want.Bytes(), wantErr)
		}
	}
}

func TestRandomValuesMatchGo126(t *testing.T) {
	for seed := range uint64(slow.Rounds(2000, 20000)) {
		r := rand.New(rand.NewPCG(seed, 0))
		p := reflect.New(randomType(r, 3))
		randomize(r, p.Elem(), 6)
		compareWithGo126(t, p.Interface())
		compareWithGo126(t, p.Elem().Interface())
	}
}

func TestCyclesAndRareTypesMatchGo126(t *testing.T) {
	type link struct{ Next *link }
	ring := &link{}
	ring.Next = ring
	var chain *link
	for range 2 * cycleDepth {
		chain = &link{chain}
	}
	object := map[string]any{}
	object["a"] = object
	list := []any{nil}
	list[0] = list
	type zeroer struct {
		Z interface{ IsZero() bool } `json:",omitzero"`
	}
	for _, v := range []any{
		nil, ring, []*link{chain, chain}, object, list, struct{ Left }{}, struct {
			Left
			Right
		}{Right: Right{Middle: &Middle{}}},
		map[textByte]int{1: 1, 'a': 2}, map[textByte]int{7: 1}, map[*textPointer]int{nil: 1, {"a"}: 2},
		[]zeroer{{}, {(*zeroPointer)(nil)}, {&zeroPointer{1}}, {&zeroPointer{2}}},
	} {
		compareWithGo126(t, v)
	}
}
