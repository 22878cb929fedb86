package exact_test

import (
	"bytes"
	"flag"
	"math/rand/v2"
	"reflect"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/exact"
)

var seeds = flag.Uint64("seeds", 200, "how many types and values TestGenerated tries")

// ids has an encoding of its own, which reads an empty list as nil.
type ids []byte

func (s ids) AppendBinary(b []byte) ([]byte, error) { return append(b, s...), nil }
func (s *ids) UnmarshalBinary(b []byte) error       { *s = append(ids(nil), b...); return nil }

func restored(t *testing.T, of *exact.Type, p any) any {
	t.Helper()
	var saved bytes.Buffer
	back := of.New()
	if _, err := of.Freeze(p).WriteTo(&saved); err != nil {
		t.Fatal(err)
	}
	if err := of.Read(&saved, back); err != nil {
		t.Fatal(err)
	}
	return back
}

type generator struct {
	*rand.Rand
	pointers map[reflect.Type][]reflect.Value // for sharing and cycles
}

func (g *generator) typ(depth int) reflect.Type {
	leaves := []any{0, "", 0.5, []byte{}, ids{}, time.Time{}, &link{}, exact.Map[int, *link]{}}
	switch kind := g.IntN(5); {
	case depth == 0:
		return reflect.TypeOf(leaves[g.IntN(len(leaves))])
	case kind == 0:
		return reflect.PointerTo(g.typ(depth - 1))
	case kind == 1:
		return reflect.SliceOf(g.typ(depth - 1))
	case kind == 2:
		return reflect.MapOf(reflect.TypeFor[string](), g.typ(depth-1))
	}
	var fields []reflect.StructField
	for i := range 4 {
		of := g.typ(g.IntN(depth))
		fields = append(fields, reflect.StructField{Name: "F" + strconv.Itoa(i), Type: of})
	}
	return reflect.StructOf(fields)
}

func (g *generator) value(t reflect.Type) reflect.Value {
	v, n := reflect.New(t).Elem(), g.IntN(4)-1
	if n < 0 {
		return v
	}
	switch p := v.Addr().Interface().(type) {
	case *time.Time:
		cet, _ := time.LoadLocation("CET")
		zones := []*time.Location{time.UTC, cet, time.FixedZone("a/b", 3600), time.FixedZone("", -150)}
		*p = time.Unix(g.Int64N(4e9), 7).In(zones[g.IntN(len(zones))])
		return v
	case *exact.Map[int, *link]:
		for i := range n {
			p.Set(i, g.value(reflect.TypeFor[*link]()).Interface().(*link))
		}
		return v
	}
	switch t.Kind() {
	case reflect.String:
		v.SetString("\xff\x00"[:n])
	case reflect.Pointer:
		if earlier := g.pointers[t]; len(earlier) > 0 && n > 0 {
			return earlier[g.IntN(len(earlier))]
		}
		v.Set(reflect.New(t.Elem()))
		g.pointers[t] = append(g.pointers[t], v)
		v.Elem().Set(g.value(t.Elem()))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(t, n, n))
		for i := range n {
			v.Index(i).Set(g.value(t.Elem()))
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range n {
			v.SetMapIndex(g.value(t.Key()), g.value(t.Elem()))
		}
	case reflect.Struct:
		for i := range t.NumField() {
			v.Field(i).Set(g.value(t.Field(i).Type))
		}
	default:
		v.Set(reflect.ValueOf(n).Convert(t))
	}
	return v
}

// A value of any type equals its copy and its restored snapshot, and hashes like the latter.
func TestGenerated(t *testing.T) {
	for seed := range *seeds {
		g := generator{rand.New(rand.NewPCG(seed, 0)), map[reflect.Type][]reflect.Value{}}
		v := reflect.New(g.typ(4))
		v.Elem().Set(g.value(v.Type().Elem()))
		of, err := exact.Of(v.Type().Elem())
		if err != nil {
			t.Fatal(err)
		}
		back := restored(t, of, v.Interface())
		for _, other := range []any{back, of.Copy(v.Interface())} {
			if path, differ := of.Differ(v.Interface(), other); differ {
				t.Fatalf("seed %d: %s differs", seed, path)
			}
		}
		var a, b bytes.Buffer
		of.Freeze(v.Interface()).WriteContent(&a)
		of.Freeze(back).WriteContent(&b)
		if a.String() != b.String() {
			t.Fatalf("seed %d: the restored value has another hash", seed)
		}
	}
}

func TestRestoredBehavesAlike(t *testing.T) {
	defer debug.SetMaxStack(debug.SetMaxStack(32 << 20))
	var s struct {
		List  *link
		Links exact.Map[int, *link]
		At    time.Time
	}
	for range 200_000 {
		s.List = &link{Next: s.List}
	}
	s.Links.Set(1, s.List)
	cet, _ := time.LoadLocation("CET")
	s.At = time.Date(2030, 1, 1, 0, 0, 0, 0, cet)
	of, _ := exact.Of(reflect.TypeOf(s))
	reflect.ValueOf(&s).Elem().Set(reflect.ValueOf(restored(t, of, &s)).Elem())
	if first, _ := s.Links.Get(1); first != s.List {
		t.Error("the Map and the field no longer share their pointer")
	}
	if zone, _ := s.At.AddDate(0, 6, 0).Zone(); zone != "CEST" {
		t.Errorf("July is in the zone %q", zone)
	}
}

type largestWrite int

func (l *largestWrite) Write(b []byte) (int, error) {
	*l = max(*l, largestWrite(len(b)))
	return len(b), nil
}

func TestSnapshotIsStreamed(t *testing.T) {
	var m exact.Map[int, string]
	for i := range 100 {
		m.Set(i, strings.Repeat("x", 3000*i))
	}
	of, _ := exact.Of(reflect.TypeOf(m))
	var largest largestWrite
	if _, err := of.Freeze(&m).WriteTo(&largest); err != nil || largest > 128<<10 {
		t.Errorf("%d bytes were buffered, %v", largest, err)
	}
}
