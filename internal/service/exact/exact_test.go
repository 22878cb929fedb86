package exact_test

import (
	"bytes"
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/service/exact"
)

type place struct {
	Score  int
	player string
}

// all has a field of each kind, some without export.
type all struct {
	Yes      bool
	n        int8
	N        int
	u        uint16
	F        float32
	C        complex128
	text     string
	Bytes    []byte
	List     []place
	Array    [2]string
	rows     map[place][]int
	Names    map[string]*place
	Pointer  *place
	Same     *place
	At       time.Time
	Duration time.Duration
	Ranks    exact.Map[place, place]
	Named    exact.Map[string, []string]
	Inner    struct{ X, y int }
	Kids     []*all
}

func draw(t *rapid.T, depth int) *all {
	names := rapid.StringOfN(rapid.RuneFrom([]rune{0, 1, 'a', 'ü'}), 0, 3, -1)
	places := rapid.Custom(func(t *rapid.T) place {
		return place{rapid.Int().Draw(t, "score"), names.Draw(t, "player")}
	})
	bytes := rapid.SliceOfN(rapid.Byte(), 0, 3)
	a := &all{
		Yes: rapid.Bool().Draw(t, "yes"), n: rapid.Int8().Draw(t, "n"), N: rapid.Int().Draw(t, "N"),
		u: rapid.Uint16().Draw(t, "u"), F: rapid.Float32().Draw(t, "F"),
		C:    complex(rapid.Float64().Draw(t, "re"), math.Inf(1)),
		text: string(bytes.Draw(t, "text")), Bytes: bytes.Draw(t, "bytes"),
		List: rapid.SliceOfN(places, 0, 3).Draw(t, "list"),
		rows: rapid.MapOfN(places, rapid.SliceOfN(rapid.Int(), 0, 2), 0, 3).Draw(t, "rows"),
		At:   time.Unix(rapid.Int64Range(0, 1<<40).Draw(t, "at"), 7).UTC(),
	}
	p := places.Draw(t, "pointer")
	a.Pointer, a.Duration = &p, time.Duration(p.Score)
	if rapid.Bool().Draw(t, "same") {
		a.Same, a.Names = &p, map[string]*place{"": &p, "x": nil}
	}
	for _, p := range a.List {
		a.Ranks.Set(p, p)
		a.Named.Set(p.player, []string{p.player})
	}
	for range depth {
		a.Kids = append(a.Kids, draw(t, depth-1))
	}
	return a
}

// What is read is what was written, and is written again with the same bytes.
func TestThereAndBack(t *testing.T) {
	of, err := exact.For[all]()
	if err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(t *rapid.T) {
		a := draw(t, 2)
		b := of.Append(nil, a)
		var back all
		if err := of.Decode(b, &back); err != nil {
			t.Fatal(err)
		}
		if path, differ := of.Differ(a, &back); differ {
			t.Fatalf("%s differs", path)
		}
		if again := of.Append(nil, &back); !bytes.Equal(again, b) {
			t.Fatalf("%x becomes %x", b, again)
		}
		if a.Same != nil && (back.Same != back.Pointer || back.Names[""] != back.Pointer) {
			t.Fatal("what pointers shared is not shared any more")
		}
		var stream bytes.Buffer
		if n, err := of.Write(&stream, a); err != nil || n != int64(stream.Len()) {
			t.Fatalf("wrote %d, %v", n, err)
		}
		back = all{}
		if err := of.Read(&stream, &back); err != nil {
			t.Fatal(err)
		}
		if path, differ := of.Differ(a, &back); differ {
			t.Fatalf("%s differs in a stream", path)
		}
	})
}

// A copy and its original share nothing that either can change.
func TestCopy(t *testing.T) {
	of, _ := exact.For[all]()
	rapid.Check(t, func(t *rapid.T) {
		a := draw(t, 1)
		before := of.Append(nil, a)
		c := of.Copy(a).(*all)
		for k, row := range a.rows {
			if len(row) > 0 {
				row[0]++
			}
			delete(a.rows, k)
		}
		a.Ranks.Set(place{1, "new"}, place{})
		for p := range a.Ranks.All() {
			a.Ranks.Delete(p)
			break
		}
		if len(a.Bytes) > 0 {
			a.Bytes[0]++
		}
		a.Pointer.Score++
		a.Kids[0].text += "x"
		if after := of.Append(nil, c); !bytes.Equal(before, after) {
			var was all
			if err := of.Decode(before, &was); err != nil {
				t.Fatal(err)
			}
			path, _ := of.Differ(&was, c)
			t.Fatalf("%s of the copy has changed", path)
		}
		c.Ranks.Set(place{2, "other"}, place{})
		if _, found := a.Ranks.Get(place{2, "other"}); found {
			t.Fatal("the original has what was put into the copy")
		}
	})
}

// A map may hold many values under NaN, which is not itself.
func TestNotANumberAsKey(t *testing.T) {
	type state struct{ Rows map[[1]float64]string }
	of, err := exact.For[state]()
	if err != nil {
		t.Fatal(err)
	}
	nan := [1]float64{math.NaN()}
	a, b := state{map[[1]float64]string{}}, state{map[[1]float64]string{}}
	a.Rows[nan], b.Rows[nan] = "one", "two"
	a.Rows[nan], b.Rows[nan] = "two", "one"
	if path, differ := of.Differ(&a, &b); differ {
		t.Errorf("%s differs", path)
	}
	saved := of.Append(nil, &a)
	var back state
	if err := of.Decode(saved, &back); err != nil || len(back.Rows) != 2 {
		t.Errorf("read back %v, %v", back.Rows, err)
	}
	if again := of.Append(nil, &b); !bytes.Equal(again, saved) {
		t.Errorf("%x and %x are the same", saved, again)
	}
}

// A Map may have Maps in its values. Whoever sets a value changes no copy.
func TestMapInMap(t *testing.T) {
	type room struct {
		N     int
		Users [2]struct{ Names exact.Map[string, int] }
	}
	type house struct{ Rooms exact.Map[int, room] }
	of, _ := exact.For[house]()
	var h house
	enter := func(h *house, name string) {
		r, _ := h.Rooms.Get(1)
		r.Users[1].Names.Set(name, 1)
		h.Rooms.Set(1, r)
	}
	count := func(h *house) int {
		r, _ := h.Rooms.Get(1)
		return r.Users[1].Names.Len()
	}
	enter(&h, "anna")
	enter(&h, "ben")
	copied := of.Copy(&h).(*house)
	enter(&h, "carl")
	r, _ := h.Rooms.Get(1)
	r.Users[1].Names.Set("dora", 1) // and does not set the room
	if count(copied) != 2 || count(&h) != 3 {
		t.Errorf("there are %d in the copy, and %d in the original", count(copied), count(&h))
	}
	var back house
	if err := of.Decode(of.Append(nil, copied), &back); err != nil {
		t.Fatal(err)
	}
	later := of.Copy(&back).(*house)
	if enter(&back, "eva"); count(later) != 2 || count(&back) != 3 {
		t.Errorf("there are %d in a copy of what was read, and %d in that", count(later), count(&back))
	}
}

func TestDifferNamesThePlace(t *testing.T) {
	of, _ := exact.For[all]()
	for want, change := range map[string]func(*all){
		".Kids[0].text":      func(a *all) { a.Kids[0].text = "y" },
		".rows[{1 a}][1]":    func(a *all) { a.rows[place{1, "a"}][1]++ },
		".rows[{0 b}]":       func(a *all) { a.rows[place{0, "b"}] = nil },
		`.Named["k"][0]`:     func(a *all) { a.Named.Set("k", []string{"w"}) },
		`.Ranks[{2 z}]`:      func(a *all) { a.Ranks.Set(place{2, "z"}, place{}) },
		".List":              func(a *all) { a.List = []place{} },
		".Inner.y":           func(a *all) { a.Inner.y++ },
		`.Names["p"].player`: func(a *all) { a.Names["p"].player = "q" },
	} {
		make := func() *all {
			a := &all{
				rows: map[place][]int{{1, "a"}: {1, 2}}, Names: map[string]*place{"p": {}}, Kids: []*all{{}},
			}
			a.Named.Set("k", []string{"v"})
			return a
		}
		a, b := make(), make()
		if path, differ := of.Differ(a, b); differ {
			t.Errorf("equal ones differ at %s", path)
		}
		if change(b); true {
			if path, _ := of.Differ(a, b); path != want {
				t.Errorf("%s instead of %s", path, want)
			}
		}
	}
}

// The types of a map's keys and values stay, and whoever changes them learns what to do.
func TestAnotherKey(t *testing.T) {
	type older struct{ Rows exact.Map[int, bool] }
	type later struct{ Rows exact.Map[place, bool] }
	was, _ := exact.For[older]()
	now, _ := exact.For[later]()
	var a older
	a.Rows.Set(1, true)
	err := now.Decode(was.Append(nil, &a), &later{})
	if !errors.Is(err, exact.ErrLacks) || !strings.Contains(err.Error(), "different key or value") {
		t.Error(err)
	}
}

func TestReleases(t *testing.T) {
	type job struct {
		Name string
		Age  int32
	}
	type older struct{ Jobs []job }
	type later struct {
		Jobs []struct {
			Urgent bool
			Age    int64
			Name   string
		}
		Seen exact.Map[string, int]
	}
	was, _ := exact.For[older]()
	now, _ := exact.For[later]()
	var l later
	if err := now.Decode(was.Append(nil, &older{[]job{{"a", 3}, {"b", -4}}}), &l); err != nil ||
		l.Jobs[1].Age != -4 || l.Jobs[0].Name != "a" {
		t.Errorf("a new field, and a wider number: %+v, %v", l, err)
	}
	if err := was.Decode(now.Append(nil, &l), new(older)); err != nil {
		t.Errorf("new fields that are zero: %v", err)
	}
	l.Jobs[1].Urgent = true
	err := was.Decode(now.Append(nil, &l), new(older))
	if err == nil || !strings.Contains(err.Error(), "has a field Urgent (a bool)") {
		t.Errorf("a field that older programs lack: %v", err)
	}
	type other struct{ Jobs string }
	text, _ := exact.For[other]()
	err = now.Decode(text.Append(nil, &other{"x"}), new(later))
	if err == nil || !strings.Contains(err.Error(), "the field Jobs of") {
		t.Errorf("a field of another kind: %v", err)
	}
	if got := strings.Join(now.Fields(), "|"); got != "Age i|Jobs [{|Name s|Seen osi|Urgent b" {
		t.Error(got)
	}
}

// A struct that embeds a type with an encoding of its own has its methods, and has other fields.
func TestEmbedded(t *testing.T) {
	type event struct {
		time.Time
		Name string
	}
	type outer struct{ event }
	type both struct {
		*event
		Outer outer
	}
	of, err := exact.For[both]()
	if err != nil {
		t.Fatal(err)
	}
	at := event{time.Unix(5, 0).UTC(), "start"}
	b, back := both{&at, outer{at}}, both{}
	if err := of.Decode(of.Append(nil, &b), &back); err != nil || back.event == nil ||
		*back.event != at || back.Outer.event != at {
		t.Errorf("%+v becomes %+v, %v", b, back, err)
	}
	c := both{&at, outer{event{at.Time, "end"}}}
	if path, _ := of.Differ(&b, &c); path != ".Outer.event.Name" {
		t.Errorf("the names differ at %q", path)
	}
}

// link is of a list that goes both ways, and is a ring.
type link struct {
	N          int
	Next, Last *link
}

func TestRing(t *testing.T) {
	of, _ := exact.For[link]()
	ring := func(last int) *link {
		a, b := &link{N: 1}, &link{N: last}
		a.Next, a.Last, b.Next, b.Last = b, b, a, a
		return a
	}
	a, back := ring(2), link{}
	if err := of.Decode(of.Append(nil, a), &back); err != nil || back.Next.Last.Next != back.Next {
		t.Errorf("a ring becomes %+v, %v", back, err)
	}
	if path, differ := of.Differ(a, &back); differ {
		t.Errorf("%s differs", path)
	}
	if path, _ := of.Differ(a, ring(3)); path != ".Last.N" {
		t.Errorf("rings differ at %q", path)
	}
}

func TestWhatCannotBeSaved(t *testing.T) {
	type loop []loop
	for _, c := range []struct {
		of   any
		want string
	}{
		{struct{ A struct{ Call func() } }{}, ".A.Call cannot be saved: it is a func"},
		{struct{ Any map[string]any }{}, ".Any"},
		{struct{ C chan int }{}, ".C cannot be saved: it is a chan"},
		{struct{ M map[*int]int }{}, "is not a valid key type"},
		{loop{}, "nested too deeply"},
	} {
		_, err := exact.Of(reflect.TypeOf(c.of))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%T: %v", c.of, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	of, _ := exact.For[all]()
	a := &all{
		rows: map[place][]int{{1, "a"}: {1, 2}}, Pointer: &place{}, Kids: []*all{{N: 1}}, Bytes: []byte{},
	}
	a.Same = a.Pointer
	a.Ranks.Set(place{2, "x"}, place{1, ""})
	f.Add(of.Append(nil, a))
	f.Add(of.Append(nil, &all{}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var a, rounded all
		roundingErr := of.DecodeRounding(b, &rounded)
		if err := of.Decode(b, &a); err != nil {
			return
		}
		if _, differ := of.Differ(&a, &rounded); differ || roundingErr != nil {
			t.Errorf("%x is read differently with rounding: %v", b, roundingErr)
		}
		if again := of.Append(nil, &a); !bytes.Equal(again, b) {
			t.Errorf("%x becomes %x", b, again)
		}
	})
}

func TestCutShort(t *testing.T) {
	of, _ := exact.For[all]()
	b := of.Append(nil, &all{N: 300, text: "text", List: []place{{1, "a"}}})
	for n := range b {
		if err := of.Decode(b[:n], new(all)); !errors.Is(err, codec.ErrTruncated) {
			t.Errorf("%d of %d bytes: %v", n, len(b), err)
		}
	}
}

func BenchmarkAppend(b *testing.B) {
	type pair struct{ Key, Value string }
	of, _ := exact.For[pair]()
	p := &pair{"key", "value"}
	buffer := make([]byte, 0, 100)
	b.ReportAllocs()
	for b.Loop() {
		buffer = of.Append(buffer[:0], p)
	}
}

func BenchmarkDecode(b *testing.B) {
	type pair struct{ Key, Value string }
	of, _ := exact.For[pair]()
	encoded := of.Append(nil, &pair{"key", "value"})
	b.ReportAllocs()
	for b.Loop() {
		var p pair
		_ = of.Decode(encoded, &p)
	}
}

func BenchmarkMapSet(b *testing.B) {
	var m exact.Map[int, int]
	n := 0
	b.ReportAllocs()
	for b.Loop() {
		n++
		m.Set(n%100_000, n)
	}
}

// Keys have their place in a map by their order as values, not as texts.
func TestPlaces(t *testing.T) {
	var m exact.Map[int, int]
	if m.Rank(1) != 0 {
		t.Error("a key is below another one in an empty map")
	}
	for k := -300; k < 300; k += 2 {
		m.Set(k, k)
	}
	for k := -302; k < 302; k++ {
		below := min(max(0, (k+301)/2), 300)
		if got := m.Rank(k); got != below {
			t.Errorf("%d keys are below %d, and Rank says %d", below, k, got)
		}
		next := min(k&^1, 298)
		for down := range m.BackwardFrom(k) {
			if down != next {
				t.Fatalf("down from %d comes %d, not %d", k, down, next)
			}
			next -= 2
		}
		if next != min(k&^1, -302) {
			t.Errorf("down from %d ends above %d", k, next)
		}
	}
}
