package exact

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestAt(t *testing.T) {
	var m Map[int, int]
	for _, n := range rand.New(rand.NewPCG(1, 2)).Perm(20_000) {
		m.Set(2*n, n)
	}
	for rank := -1; rank <= m.Len(); rank++ {
		k, v, found := m.At(rank)
		if found != (rank >= 0 && rank < m.Len()) || found && (k != 2*rank || v != rank) {
			t.Fatalf("at %d is %d: %d, %v", rank, k, v, found)
		}
	}
}

// Times are keys by their instants, whatever their zones, also after they were saved.
func TestTimesAsKeys(t *testing.T) {
	type end struct {
		at   time.Time
		name string
	}
	noon := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	inOrder := []time.Time{{}, noon.AddDate(-100, 0, 0), noon, noon.Add(1), noon.AddDate(900, 0, 0)}
	var m, back Map[end, int]
	for i, at := range inOrder {
		m.Set(end{at, "a"}, -1)
		m.Set(end{at.In(time.FixedZone("", -3600*i)), "a"}, i)
	}
	of := mustType[Map[end, int]]()
	if err := of.Decode(of.Append(nil, &m), &back); err != nil || back.Len() != len(inOrder) {
		t.Fatalf("%d keys, %v", back.Len(), err)
	}
	for i, at := range inOrder {
		if k, v, _ := back.At(i); k != (end{at, "a"}) || v != i {
			t.Errorf("key %d is %v with %d", i, k.at, v)
		}
	}
	if _, err := For[map[end]int](); err == nil {
		t.Error("a Go map takes times as keys, and cannot be read back as it was")
	}
}

// A clone and its original are independent, whichever changes first.
func TestMapClone(t *testing.T) {
	var original Map[int, int]
	empty := original.Clone()
	for k := range 1000 {
		original.Set(k, k)
	}
	clone := original.Clone()
	second := clone.Clone()
	original.Set(1, -1)
	clone.Delete(2)
	clone.Set(3, -3)
	get := func(m *Map[int, int]) (values [4]int) {
		for k := 1; k < 4; k++ {
			values[k], _ = m.Get(k)
		}
		values[0] = m.Len()
		return values
	}
	got := [][4]int{get(&empty), get(&original), get(&clone), get(&second)}
	want := [][4]int{{}, {1000, -1, 2, 3}, {999, 1, 0, -3}, {1000, 1, 2, 3}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if allocations := testing.AllocsPerRun(10, func() { clone = original.Clone() }); allocations > 0 {
		t.Errorf("a clone takes %v allocations", allocations)
	}
}
