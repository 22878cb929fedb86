package btree

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestAppendAndTakeAtLeaveForksAlone(t *testing.T) {
	check := func(m *Map[int, int], want []int) {
		for rank, k := range want {
			if got, v, _ := At(m, rank); got != k || v != -k || Len(m) != len(want) {
				t.Fatalf("rank %d of %d has %d, want %d of %d", rank, Len(m), got, k, len(want))
			}
		}
	}
	var m Map[int, int]
	var keys []int
	r, appended := rand.New(rand.NewPCG(1, 1)), 0
	for next := 0; next < 5000; {
		frozen, then := m, slices.Clone(keys)
		for m = Fork(&m); r.IntN(100) > 0; next++ {
			if keys = append(keys, next); Append(&m, next, -next) {
				appended++
			} else {
				Set(&m, next, -next)
			}
			if Append(&m, next, 0) {
				t.Fatal("a key was appended twice")
			}
			if rank := r.IntN(2) * r.IntN(len(keys)); r.IntN(2) == 0 {
				if k, _ := TakeAt(&m, rank); k != keys[rank] {
					t.Fatalf("rank %d has %d, want %d", rank, k, keys[rank])
				}
				keys = slices.Delete(keys, rank, rank+1)
			}
		}
		check(&m, keys)
		check(&frozen, then)
	}
	if appended < 4000 {
		t.Errorf("only %d keys needed no search", appended)
	}
}
