package persistent

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// checkIndex fails unless the index has only pages of the map, each under its number.
func checkIndex(t *testing.T, m *Packed) {
	t.Helper()
	if m.index == nil {
		return
	}
	current := map[*page]bool{}
	for _, p := range btree.All(&m.pages) {
		current[p] = true
	}
	for number, p := range m.index.pages {
		if p != nil && (!current[p] || int(p.number) != number) {
			t.Fatalf("page %d has the number %d; is it in the map: %t", number, p.number, current[p])
		}
	}
}

// TestIndexFollowsForksAndRollbacks changes a map at random, with nested checkpoints, and compares
// each Seek with a plain map.
func TestIndexFollowsForksAndRollbacks(t *testing.T) {
	slow.Long(t)
	type checkpoint struct {
		m    Packed
		want map[string]string
	}
	for seed := range uint64(12) {
		r := rand.New(rand.NewPCG(seed, 0))
		keys, maxValue := []int{100, 500, 3000}[seed%3], []int{20, 200, 1500, 1500}[seed%4]
		var m Packed
		var checkpoints []checkpoint
		want := map[string]string{}
		for range 100 {
			switch action := r.IntN(20); {
			case action < 10:
				checkpoints = append(checkpoints, checkpoint{m, maps.Clone(want)})
				m = m.Fork()
			case action < 16 && len(checkpoints) > 0:
				checkpoints = checkpoints[:max(1, len(checkpoints)-r.IntN(3))]
				to := &checkpoints[len(checkpoints)-1]
				m, want = to.m.Fork(), maps.Clone(to.want)
			case action == 19 && r.IntN(4) == 0:
				m, want = Packed{}, map[string]string{}
			}
			checkIndex(t, &m)
			deletions := r.IntN(5)
			for range []int{1, 10, 100, keys}[r.IntN(4)] {
				k := fmt.Sprint(r.IntN(keys))
				v, found := m.Seek(k)
				if wanted, exists := want[k]; found != exists || string(v) != wanted {
					t.Fatalf("seed %d: Seek(%s) is %q, %t; want %q, %t", seed, k, v, found, wanted, exists)
				}
				if action := r.IntN(6); action < deletions {
					m.Delete(k)
					delete(want, k)
				} else if action < 5 {
					want[k] = strings.Repeat(string(rune('a'+r.IntN(26))), r.IntN(maxValue))
					m.Set(k, []byte(want[k]))
				}
			}
			checkIndex(t, &m)
		}
		for _, c := range checkpoints {
			for k, wanted := range c.want {
				if v, _ := c.m.Get(k); string(v) != wanted {
					t.Fatalf("seed %d: %s has changed in a map that was forked", seed, k)
				}
			}
		}
	}
}

// The index finds nearly all keys, also after their pages were copied or rolled back, and its size
// follows that of the map.
func TestIndexHitsAndSize(t *testing.T) {
	const keys = 20_000
	var m Packed
	name, value := func(i int) string { return fmt.Sprint(i * 7919 % keys) }, make([]byte, 100)
	for range 2 {
		for i := range keys {
			m.Seek(name(i))
			m.Set(name(i), value)
		}
	}
	for i := range 5000 {
		before := m
		m = m.Fork()
		m.Seek(name(i))
		if m.Set(name(i), value); i%100 == 0 {
			m = before.Fork()
		}
	}
	hits := 0
	for i := range keys {
		if m.Seek(name(i)); m.sought.indexed {
			hits++
		}
	}
	if hits < keys*8/10 {
		t.Errorf("the index has %d of %d keys", hits, keys)
	}
	for i := range keys {
		m.Seek(name(i))
		if bytes := 32 * len(m.index.buckets); bytes > 16*max(m.Len(), minIndexedKeys) {
			t.Fatalf("%d keys have buckets of %d bytes", m.Len(), bytes)
		}
		m.Delete(name(i))
	}
}
