package lua

import (
	"errors"
	"reflect"
	"testing"
)

// filler uses every arena but that of bytes, KEYS times.
const filler = `for i = 1, KEYS do
	local t = setmetatable({i, 'a' .. i}, {})
	local function f() return t, f end
	for j = 1, 10 do t['k' .. j] = f end
end `

func fill(s *State, p *Program, times int) error {
	return s.Run(Cost{2e5, ample.Bytes}, func() {
		s.SetGlobal("KEYS", Int(times))
		copy(s.Buffer(100*times), "secret")
		s.Call(p.Value())
	})
}

func TestArenasAreZeroAndBoundedAfterARun(t *testing.T) {
	t.Parallel()
	s := NewState(testGlobals)
	for ending, want := range map[string]error{
		"": nil, "pcall(error, {})": nil, "stop()": errStopped, "while true do end": ErrSteps,
	} {
		for _, times := range []int{1, 3, 300, 300, 3} {
			if err := fill(s, mustCompile(t, filler+ending), times); err != want {
				t.Fatalf("%q: %v", ending, err)
			}
		}
		for field, a := range reflect.ValueOf(s.arenas).Fields() {
			if a.Kind() != reflect.Struct {
				continue
			}
			items := a.FieldByName("items")
			size := items.Cap() * int(items.Type().Elem().Size())
			if size == 0 || size > maxKeptArenaBytes {
				t.Errorf("%q: %s has %d bytes", ending, field.Name, size)
			}
			for i := range items.Len() {
				if !items.Index(i).IsZero() {
					t.Fatalf("%q: item %d of %s is not zero", ending, i, field.Name)
				}
			}
		}
	}
}

func TestArenasAreEmptyAfterOneRun(t *testing.T) {
	t.Parallel()
	s := NewState(testGlobals)
	err := fill(s, mustCompile(t, filler), 10)
	if err != nil || !reflect.DeepEqual(s.arenas, arenas{reused: true}) {
		t.Errorf("got %v and %+v", err, s.arenas)
	}
}

func TestErrorOutlivesItsRun(t *testing.T) {
	t.Parallel()
	s, p := NewState(testGlobals), mustCompile(t, filler+"if KEYS == 1 then error('a' .. KEYS, 0) end")
	if err := errors.Join(fill(s, p, 9), fill(s, p, 9), fill(s, p, 1), fill(s, p, 9)); err == nil ||
		err.Error() != "a1" {
		t.Errorf("got %v", err)
	}
}
