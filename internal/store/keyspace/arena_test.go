package keyspace

import (
	"maps"
	"math/rand/v2"
	"testing"
)

// An arena agrees with a Go map, and so does the arena that it was forked from.
func TestArenaModel(t *testing.T) {
	var current, frozen arena[int]
	want, wantFrozen := map[int]int{}, map[int]int{}
	check := func(a *arena[int], want map[int]int) {
		for number, v := range want {
			if got := getFromArena(a, number); got != v {
				t.Fatalf("number %d has %d, want %d", number, got, v)
			}
		}
	}
	random, peak := rand.New(rand.NewPCG(1, 2)), 0
	for step := range 20_000 {
		number := random.IntN(500)
		_, used := want[number]
		switch {
		case step%200 == 0:
			check(&frozen, wantFrozen)
			check(&current, want)
			frozen, wantFrozen = current, maps.Clone(want)
			current = forkArena(&frozen)
		case !used:
			number = addToArena(&current, step)
			if _, taken := want[number]; taken {
				t.Fatalf("number %d is given out twice", number)
			}
			want[number] = step
		case step%2 == 0:
			setInArena(&current, number, step)
			want[number] = step
		default:
			removeFromArena(&current, number)
			delete(want, number)
		}
		peak = max(peak, len(want))
	}
	if current.next != peak {
		t.Errorf("%d numbers were used for at most %d values", current.next, peak)
	}
}
