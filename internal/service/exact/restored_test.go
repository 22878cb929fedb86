package exact_test

import (
	"bytes"
	"flag"
	"io"
	"math/rand/v2"
	"reflect"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/service/exact"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var seeds = flag.Uint64("seeds", 200, "how many types and values TestGenerated tries")

var cet, _ = time.LoadLocation("CET")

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

// tree can contain itself through a Go map and through a pointer.
type tree struct {
	N    int
	Kids map[string]tree
	Up   *tree
}

type stamp struct{ time.Time }

type generator struct {
	*rand.Rand
	pointers map[reflect.Type][]reflect.Value // for sharing and cycles
}

func (g *generator) typ(depth int) reflect.Type {
	leaves := []any{
		0, "", 0.5, []byte{}, ids{}, [2]ids{}, time.Time{}, stamp{}, time.UTC, &link{}, tree{},
		map[string]int{}, exact.Map[int, *link]{}, exact.Map[int, tree]{},
	}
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
	zones := []*time.Location{time.UTC, cet, time.FixedZone("a/b", 3600), time.FixedZone("", -150)}
	switch p := v.Addr().Interface().(type) {
	case *time.Time:
		*p = time.Unix(g.Int64N(4e9), 7).In(zones[g.IntN(len(zones))])
		return v
	case **time.Location:
		*p = zones[g.IntN(len(zones))]
		return v
	case *stamp:
		p.Time = time.Unix(g.Int64N(4e9), 7).In(zones[g.IntN(len(zones))])
		return v
	case *exact.Map[int, tree]:
		for i := range n {
			p.Set(i, g.value(reflect.TypeFor[tree]()).Interface().(tree))
		}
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
	case reflect.Array:
		v.Index(n % t.Len()).Set(g.value(t.Elem()))
	case reflect.Map:
		if earlier := g.pointers[t]; len(earlier) > 0 && g.IntN(2) == 0 {
			return earlier[g.IntN(len(earlier))]
		}
		v.Set(reflect.MakeMap(t))
		g.pointers[t] = append(g.pointers[t], v)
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

// generate returns a pointer to a value. Equal seeds give equal values that share nothing.
func generate(seed uint64) any {
	g := generator{rand.New(rand.NewPCG(seed, 0)), map[reflect.Type][]reflect.Value{}}
	t := g.typ(4)
	if seed%8 == 0 {
		t = reflect.TypeFor[tree]() // it can point to its root
	}
	v := reflect.New(t)
	g.pointers[v.Type()] = []reflect.Value{v}
	v.Elem().Set(g.value(t))
	return v.Interface()
}

// mutate follows a random path of at most so many steps, and changes what it finds at the end.
func mutate(r *rand.Rand, v reflect.Value, steps int) {
	if steps == 0 {
		return
	}
	follow := func(part reflect.Value) { mutate(r, part, steps-1) }
	switch p := v.Addr().Interface().(type) {
	case *int:
		*p += 1 + r.IntN(100)
	case *time.Time:
		*p = p.AddDate(0, 5, 0)
		label, _ := p.Zone()
		*p = p.Add(time.Duration(len(label)))
	case **time.Location:
		if *p == time.UTC {
			*p = cet
		}
	case *ids: // a value with its own encoding is never changed in place
		*p = append(slices.Clone(*p), 1)
	case *exact.Map[int, *link]:
		row, _ := p.Get(r.IntN(2))
		follow(reflect.ValueOf(&row).Elem())
	case *exact.Map[int, tree]:
		row, _ := p.Get(r.IntN(2))
		follow(reflect.ValueOf(&row).Elem())
	default:
		switch kind := v.Kind(); {
		case kind == reflect.Struct:
			follow(v.Field(r.IntN(v.NumField())))
		case kind == reflect.Pointer && !v.IsNil():
			follow(v.Elem())
		case (kind == reflect.Slice || kind == reflect.Array) && v.Len() > 0:
			follow(v.Index(r.IntN(v.Len())))
		case kind == reflect.Map && !v.IsNil():
			key, row := reflect.ValueOf("\xff\x00"[:r.IntN(3)]), reflect.New(v.Type().Elem()).Elem()
			if old := v.MapIndex(key); old.IsValid() {
				row.Set(old)
			}
			follow(row)
			v.SetMapIndex(key, row)
		}
	}
}

func hash(t *testing.T, of *exact.Type, p any) uint64 {
	t.Helper()
	sum, err := of.Freeze(p).Hash()
	if err != nil {
		t.Fatal(err)
	}
	return sum
}

// A value of any type equals its copies and its restored snapshot, and has their hash. That stays
// so while the same changes are made to each, and the hash changes when the value does.
func TestGenerated(t *testing.T) {
	for seed := range *seeds {
		original := generate(seed)
		of, err := exact.Of(reflect.TypeOf(original).Elem())
		if err != nil {
			t.Fatal(err)
		}
		same := func(name string, other any) {
			t.Helper()
			if path, differ := of.Differ(original, other); differ {
				t.Fatalf("seed %d: %s of the %s value differs", seed, path, name)
			}
			if hash(t, of, original) != hash(t, of, other) {
				t.Fatalf("seed %d: the %s value has another hash", seed, name)
			}
		}
		same("copied", of.Copy(original)) // which splits what a Map shares with a field
		back, thawed := restored(t, of, original), of.Freeze(generate(seed)).Thaw()
		for round := range uint64(3) {
			same("restored", back)
			same("thawed", thawed)
			for _, p := range []any{original, back, thawed} {
				r := rand.New(rand.NewPCG(seed, round))
				for range 40 {
					mutate(r, reflect.ValueOf(p).Elem(), 12)
				}
			}
		}
		first := generate(seed)
		_, changed := of.Differ(original, first)
		if changed != (hash(t, of, original) != hash(t, of, first)) {
			t.Fatalf("seed %d: the value has changed: %v, unlike its hash", seed, changed)
		}
	}
}

// A ring has the hash of the same ring gone round twice, and a change far from its start shows.
func TestHashOfRings(t *testing.T) {
	of, _ := exact.For[*link]()
	ring := func(length, last int) uint64 {
		links := make([]link, length)
		for i := range links {
			links[i] = link{N: i % 50, Next: &links[(i+1)%length]}
		}
		links[length-1].N = last
		return hash(t, of, new(&links[0]))
	}
	if once := ring(50, 49); once != ring(100, 49) || once == ring(50, 7) {
		t.Error("the hash depends on sharing, or not on content")
	}
}

// A cycle that a format cannot hold is an error, and can still be copied and compared.
func TestCyclesThatCannotBeSaved(t *testing.T) {
	type branch struct {
		Branches []branch
		Tree     tree
	}
	of, _ := exact.For[branch]()
	inSlice := branch{Branches: make([]branch, 2)}
	inSlice.Branches[0], inSlice.Branches[1] = inSlice, inSlice
	inMap := branch{Tree: tree{Kids: map[string]tree{}}}
	inMap.Tree.Kids["a"], inMap.Tree.Kids["b"] = inMap.Tree, inMap.Tree
	for legacy, v := range map[bool]*branch{false: &inSlice, true: &inMap} {
		frozen := of.Freeze(v)
		frozen.Legacy = legacy
		_, err := frozen.WriteTo(io.Discard)
		if err == nil || !strings.Contains(err.Error(), "contains itself") {
			t.Errorf("legacy %v: %v", legacy, err)
		}
		if path, differ := of.Differ(v, frozen.Thaw()); differ {
			t.Errorf("%s of the copy differs", path)
		}
	}
	if _, err := of.Freeze(&inSlice).Hash(); err == nil {
		t.Error("a slice that contains itself has a hash")
	}
}

func TestRestoredBehavesAlike(t *testing.T) {
	slow.Long(t)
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
	s.At = time.Date(2030, 1, 1, 0, 0, 0, 0, cet)
	of, _ := exact.Of(reflect.TypeOf(s))
	reflect.ValueOf(&s).Elem().Set(reflect.ValueOf(restored(t, of, &s)).Elem())
	if hash(t, of, &s) != hash(t, of, of.Freeze(&s).Thaw()) {
		t.Error("a copy has another hash")
	}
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
