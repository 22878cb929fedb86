package deque

import (
	"slices"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
)

// TestDequeIsASliceOfItsMoment changes a deque at random and forks it now and then. It compares it,
// and every deque that it was forked from, with plain slices.
func TestDequeIsASliceOfItsMoment(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type moment struct {
			d    Deque[int]
			want []int
		}
		var frozen []moment
		lo := rapid.Int64Range(-100, 100).Draw(t, "lo")
		d, next := NewAt[int](lo), 0
		var want []int
		for range rapid.IntRange(1, 30).Draw(t, "rounds") {
			burst := rapid.IntRange(0, 300).Draw(t, "burst")
			do := rapid.IntRange(0, 4).Draw(t, "do")
			for range burst {
				switch {
				case do == 0:
					PushTop(&d, next)
					want = append(want, next)
				case do == 1:
					PushBottom(&d, next)
					want = slices.Insert(want, 0, next)
					lo--
				case len(want) == 0:
				case do == 4:
					Set(&d, next*7%len(want), next)
					want[next*7%len(want)] = next
				case do == 2:
					if v := PopTop(&d); v != want[len(want)-1] {
						t.Fatalf("PopTop is %d, not %d", v, want[len(want)-1])
					}
					want = want[:len(want)-1]
				default:
					if v := PopBottom(&d); v != want[0] {
						t.Fatalf("PopBottom is %d, not %d", v, want[0])
					}
					want = slices.Delete(want, 0, 1)
					lo++
				}
				next++
			}
			if Lo(&d) != lo || Hi(&d) != lo+int64(len(want)) {
				t.Fatalf("positions are %d to %d, not from %d", Lo(&d), Hi(&d), lo)
			}
			compareDeque(t, &d, want)
			if rapid.Bool().Draw(t, "fork") {
				frozen = append(frozen, moment{d, slices.Clone(want)})
				d = Fork(&d)
			}
		}
		for i := range frozen {
			compareDeque(t, &frozen[i].d, frozen[i].want)
		}
	})
}

func compareDeque(t *rapid.T, d *Deque[int], want []int) {
	if Len(d) != len(want) {
		t.Fatalf("Len is %d, not %d", Len(d), len(want))
	}
	if got := slices.Collect(All(d)); !slices.Equal(got, want) {
		t.Fatalf("All yields %v, not %v", got, want)
	}
	for i, v := range want {
		if At(d, i) != v {
			t.Fatalf("At(%d) is %d, not %d", i, At(d, i), v)
		}
	}
	if len(d.top) > 2*chunkItems || len(d.bottom) > 2*chunkItems {
		t.Fatalf("the ends hold %d and %d items", len(d.top), len(d.bottom))
	}
}

// TestForksAreReadWhileTheLastOneChanges is for the race detector.
func TestForksAreReadWhileTheLastOneChanges(t *testing.T) {
	var d Deque[int]
	var m btree.Map[int, int]
	var readers sync.WaitGroup
	for i := range 400 {
		PushTop(&d, i)
		btree.Set(&m, i*7%400, i)
		if i%3 == 0 {
			PopBottom(&d)
			btree.Delete(&m, i*7%400)
		}
		if i%20 == 0 {
			oldDeque, oldMap := d, m
			d, m = Fork(&d), btree.Fork(&m)
			length, keys := Len(&d), btree.Len(&m)
			readers.Add(1)
			go func() {
				defer readers.Done()
				if n := len(slices.Collect(All(&oldDeque))); n != length {
					t.Errorf("a frozen deque has %d items, not %d", n, length)
				}
				n := 0
				for range btree.All(&oldMap) {
					n++
				}
				if n != keys {
					t.Errorf("a frozen map has %d keys, not %d", n, keys)
				}
			}()
		}
	}
	readers.Wait()
}

// TestAtAnEdgeAPushAndAPopMoveNothing: each end keeps a spare chunk, so pushing and popping there
// moves nothing.
func TestAtAnEdgeAPushAndAPopMoveNothing(t *testing.T) {
	var d Deque[int]
	for i := range 10*chunkItems + 1 {
		PushTop(&d, i)
		edge := Len(&d)
		PushTop(&d, i)
		PopTop(&d)
		before := d.midHi
		for range 3 {
			PopTop(&d)
			PushTop(&d, i)
			PushTop(&d, i)
			PopTop(&d)
		}
		if d.midHi != before || Len(&d) != edge {
			t.Fatalf("with %d items, pushes and pops at an edge moved a chunk", edge)
		}
	}
}

func BenchmarkDeque(b *testing.B) {
	b.Run("push", func(b *testing.B) {
		var d Deque[string]
		for b.Loop() {
			PushTop(&d, "value")
		}
	})
	b.Run("queue", func(b *testing.B) {
		var d Deque[string]
		for range 100_000 {
			PushTop(&d, "value")
		}
		for b.Loop() {
			PushTop(&d, "value")
			PopBottom(&d)
		}
	})
}
