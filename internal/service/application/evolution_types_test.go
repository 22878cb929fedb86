package application

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/service/exact"
)

// This file draws the types and values of TestEvolution. It does not use the encodings under test.

// draft is a type that a test can edit. Several places may refer to the draft of one struct.
type draft struct {
	kind   reflect.Kind // Struct, Slice, Array, Pointer or Map; Invalid for a leaf
	leaf   reflect.Type
	fields []*draftField
	id     int // tells structs with equal fields apart
	elem   *draft
	length int
	key    reflect.Type
}

type draftField struct {
	name string
	of   *draft
}

// Package reflect cannot make types with names, methods or cycles, so these are declared.
type (
	label string
	chain struct {
		N    int32
		Next *chain
	}
	namedChain struct {
		N    int32
		Name string
		Next *namedChain
	}
	chainHead struct {
		N    int32
		Next *namedChain
	}
	row      struct{ N int8 }
	namedRow struct {
		N    int8
		Name string
	}
	plainPoint struct{ X uint32 }
	ownPoint   struct{ X uint32 }
	ownSpot    struct{ X uint32 }
	stamp      struct{ time.Time }
	namedStamp struct {
		time.Time
		Name string
	}
	shortKey struct{ A int8 }
	wideKey  struct{ A int64 }
	longKey  struct{ A, B int8 }

	swappedKey struct{ B, A int8 }
	level      uint8

	// These are embedded, and must be exported so that package reflect can set their fields.
	Audit struct{ By string }
	Trail struct{ By string }
)

func (p ownPoint) AppendBinary(b []byte) ([]byte, error) {
	return binary.BigEndian.AppendUint32(b, p.X), nil
}

func (p *ownPoint) UnmarshalBinary(b []byte) error {
	p.X = binary.BigEndian.Uint32(b)
	return nil
}

func (p ownSpot) AppendBinary(b []byte) ([]byte, error) { return ownPoint(p).AppendBinary(b) }

func (p *ownSpot) UnmarshalBinary(b []byte) error { return (*ownPoint)(p).UnmarshalBinary(b) }

func typeOf[T any]() reflect.Type { return reflect.TypeFor[T]() }

// Few names and leaves make it likely that two structs have a field of the same name and kind.
var (
	fieldNames = []string{"A", "B", "C", "D", "E"}
	leafTypes  = []reflect.Type{
		typeOf[string](), typeOf[string](), typeOf[int32](), typeOf[int32](), typeOf[int64](),
		typeOf[bool](), typeOf[uint16](), typeOf[float32](), typeOf[float64](), typeOf[[]byte](),
		typeOf[time.Time](), typeOf[ownPoint](), typeOf[exact.Map[string, int8]](),
	}
	keyTypes = []reflect.Type{typeOf[string](), typeOf[int16](), typeOf[[2]uint8]()}
)

// drafter draws types and values.
type drafter struct {
	*rand.Rand
	structs []*draft
	lastID  int
	shares  bool                             // values share pointers and Go maps
	shared  map[reflect.Type][]reflect.Value // the pointers and Go maps so far
}

func pick[T any](r *drafter, from []T) T { return from[r.IntN(len(from))] }

func (r *drafter) newID() int {
	r.lastID++
	return r.lastID
}

func (r *drafter) drawStruct(depth int) *draft {
	d := &draft{kind: reflect.Struct, id: r.newID()}
	for _, i := range r.Perm(len(fieldNames))[:r.IntN(len(fieldNames))] {
		d.fields = append(d.fields, &draftField{fieldNames[i], r.drawType(depth - 1)})
	}
	r.structs = append(r.structs, d) // only now, so that no struct contains itself
	return d
}

func (r *drafter) drawType(depth int) *draft {
	switch n := r.IntN(12); {
	case depth <= 0 || n < 3:
		return &draft{leaf: pick(r, leafTypes)}
	case n < 5 && len(r.structs) > 0:
		return pick(r, r.structs)
	case n < 7:
		return r.drawStruct(depth)
	case n < 9:
		return &draft{kind: reflect.Pointer, elem: r.drawType(depth)}
	case n == 9:
		return &draft{kind: reflect.Slice, elem: r.drawType(depth - 1)}
	case n == 10:
		return &draft{kind: reflect.Array, length: r.IntN(3), elem: r.drawType(depth - 1)}
	}
	return &draft{kind: reflect.Map, key: pick(r, keyTypes), elem: r.drawType(depth - 1)}
}

// build returns the Go type of a draft.
func (d *draft) build() reflect.Type {
	switch d.kind {
	case reflect.Struct:
		fields := []reflect.StructField{{
			Name: "_", PkgPath: "test", Type: typeOf[struct{}](),
			Tag: reflect.StructTag(fmt.Sprintf(`id:"%d"`, d.id)),
		}}
		for _, f := range d.fields {
			fields = append(fields, reflect.StructField{Name: f.name, Type: f.of.build()})
		}
		return reflect.StructOf(fields)
	case reflect.Slice:
		return reflect.SliceOf(d.elem.build())
	case reflect.Array:
		return reflect.ArrayOf(d.length, d.elem.build())
	case reflect.Pointer:
		return reflect.PointerTo(d.elem.build())
	case reflect.Map:
		return reflect.MapOf(d.key, d.elem.build())
	}
	return d.leaf
}

// slots returns each place in *root that holds a draft, including root itself.
func slots(root **draft) []**draft {
	all, seen := []**draft{root}, map[*draft]bool{}
	for i := 0; i < len(all); i++ {
		d := *all[i]
		if seen[d] {
			continue
		}
		seen[d] = true
		if d.elem != nil {
			all = append(all, &d.elem)
		}
		for _, f := range d.fields {
			all = append(all, &f.of)
		}
	}
	return all
}

// drawValue returns a pointer to a random value.
func (r *drafter) drawValue(t reflect.Type) any {
	r.shared = map[reflect.Type][]reflect.Value{}
	p := reflect.New(t)
	r.fill(p.Elem(), 0)
	return p.Interface()
}

func isOrderedMap(t reflect.Type) bool { return strings.HasPrefix(t.Name(), "Map[") }

func (r *drafter) fill(v reflect.Value, depth int) {
	t := v.Type()
	if depth > 0 && r.IntN(4) == 0 || depth > 8 {
		return
	}
	drawn := func(of reflect.Type) reflect.Value {
		value := reflect.New(of).Elem()
		r.fill(value, depth+1)
		return value
	}
	if earlier := r.shared[t]; r.shares && len(earlier) > 0 && r.IntN(2) == 0 {
		v.Set(pick(r, earlier))
		return
	}
	switch {
	case t == typeOf[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(r.Int64N(1<<33), 0).UTC()))
	case isOrderedMap(t):
		set := v.Addr().MethodByName("Set")
		for range r.IntN(3) {
			set.Call([]reflect.Value{drawn(set.Type().In(0)), drawn(set.Type().In(1))})
		}
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			if t.Field(i).Name != "_" {
				r.fill(v.Field(i), depth+1)
			}
		}
	case t.Kind() == reflect.Slice, t.Kind() == reflect.Array:
		if length := r.IntN(3); t.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(t, length, length))
		}
		for i := range v.Len() {
			r.fill(v.Index(i), depth+1)
		}
	case t.Kind() == reflect.Pointer:
		v.Set(drawn(t.Elem()).Addr())
		r.shared[t] = append(r.shared[t], v)
	case t.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range r.IntN(3) {
			v.SetMapIndex(drawn(t.Key()), drawn(t.Elem()))
		}
		r.shared[t] = append(r.shared[t], v)
	default:
		r.fillScalar(v)
	}
}

// fillScalar prefers the numbers that just fit a type, or just fail to.
func (r *drafter) fillScalar(v reflect.Value) {
	floats := []float64{0.5, 0.1, -3, 1e-60, 1e60, math.Inf(1)}
	n := pick(r, []int64{1, -1, 127, 128, -129, 1 << 15, 1 << 16, 1<<31 - 1, 1 << 31, 1 << 40})
	switch {
	case v.CanInt():
		v.SetInt(n)
	case v.CanUint():
		v.SetUint(uint64(n))
	case v.CanFloat():
		v.SetFloat(pick(r, floats))
	case v.CanComplex():
		v.SetComplex(complex(pick(r, floats), pick(r, floats)))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	default:
		v.SetString(pick(r, fieldNames))
	}
}

// content returns a text that is equal for equal values, even if their types differ. A field that
// is zero counts as absent, because it is zero in every type. So does a slice of zeros, which
// equals an array that is zero.
func content(p any) string {
	facts := map[string]string{}
	describeValue(facts, "", reflect.ValueOf(p).Elem())
	var lines []string
	for _, path := range slices.Sorted(maps.Keys(facts)) {
		lines = append(lines, path+" = "+facts[path])
	}
	return strings.Join(lines, "\n")
}

func hasOnlyZeros(v reflect.Value) bool {
	var parts []reflect.Value
	switch v.Kind() {
	case reflect.Slice, reflect.Array:
		for _, element := range v.Seq2() {
			parts = append(parts, element)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			parts = append(parts, v.Field(i))
		}
	default:
		return v.IsZero()
	}
	return !slices.ContainsFunc(parts, func(part reflect.Value) bool { return !hasOnlyZeros(part) })
}

func describeValue(facts map[string]string, path string, v reflect.Value) {
	describeRows := func(rows reflect.Value) {
		for key, value := range rows.Seq2() {
			keyFacts := map[string]string{}
			describeValue(keyFacts, "", key)
			at := fmt.Sprintf("%s[%v]", path, keyFacts)
			facts[at+"?"] = "present"
			describeValue(facts, at, value)
		}
	}
	switch t := v.Type(); {
	case v.IsZero() && t.Kind() != reflect.Array:
	case t == typeOf[time.Time]():
		facts[path] = fmt.Sprint(v)
	case isOrderedMap(t):
		p := reflect.New(t)
		p.Elem().Set(v)
		describeRows(p.MethodByName("All").Call(nil)[0])
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			if !hasOnlyZeros(v.Field(i)) {
				describeValue(facts, path+"."+t.Field(i).Name, v.Field(i))
			}
		}
	case t.Kind() == reflect.Slice, t.Kind() == reflect.Array:
		facts[path+"#"] = fmt.Sprint(v.Len())
		for i := range v.Len() {
			describeValue(facts, fmt.Sprintf("%s[%d]", path, i), v.Index(i))
		}
	case t.Kind() == reflect.Pointer:
		facts[path+"*"] = "present"
		describeValue(facts, path+"->", v.Elem())
	case t.Kind() == reflect.Map:
		facts[path+"#"] = fmt.Sprint(v.Len())
		describeRows(v)
	case v.CanInt():
		facts[path] = fmt.Sprint(v.Int())
	case v.CanFloat():
		facts[path] = fmt.Sprint(v.Float())
	case v.CanComplex():
		facts[path] = fmt.Sprint(v.Complex())
	default:
		facts[path] = fmt.Sprint(v)
	}
}
