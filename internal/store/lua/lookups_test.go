package lua

import "testing"

func TestLookupCacheSeparatesTablesAndKeys(t *testing.T) {
	first := Frozen(Fields{"a": Int(1), "b": Int(2)})
	second := Frozen(Fields{"b": Int(3)})
	constant := String("b")
	s := NewState(testGlobals)
	// Each run makes its string in the same box as the run before.
	for i, name := range []string{"a", "b", "a", "b", "a", "b"} {
		err := s.Run(ample, func() {
			want := [...]Value{Int(2), Int(3), Int(1 + i%2), Int(1 + i%2)}
			got := [...]Value{
				s.Get(first, constant), s.Get(second, constant),
				s.Get(first, s.String(name)), s.GetString(first, name),
			}
			if got != want {
				t.Errorf("run %d: got %v, want %v", i, got, want)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
