package persistent

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestPackedIsAMapOfItsMoment changes a map at random, in runs that ascend, descend or jump, and
// forks it now and then. It compares it, and every map that it was forked from, with plain copies.
func TestPackedIsAMapOfItsMoment(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type moment struct {
			m    Packed
			want map[string]string
		}
		var frozen []moment
		var m Packed
		want := map[string]string{}
		for range rapid.IntRange(1, 20).Draw(t, "rounds") {
			burst, add := rapid.IntRange(0, 200).Draw(t, "burst"), rapid.IntRange(0, 2).Draw(t, "add") > 0
			at := rapid.IntRange(0, 3000).Draw(t, "start")
			step := rapid.SampledFrom([]int{1, 3, -1, -2, 577}).Draw(t, "step")
			size := rapid.SampledFrom([]int{0, 10, 10, 100, 300, 2000}).Draw(t, "size")
			for i := range burst {
				k := fmt.Sprintf("k%04d", ((at+i*step)%3000+3000)%3000)
				if i%3 == 0 { // the remembered place is that of a key just below k, or further away
					from := k[:len(k)-i%4]
					if got, want := m.LocateFrom(from), m.firstFrom(from); !bytes.Equal(got, want) {
						t.Fatalf("LocateFrom(%s) is %q, want %q", from, got, want)
					}
				}
				if add {
					v := strings.Repeat(string(rune('a'+i%26)), i%(size+1))
					m.Set(k, []byte(v))
					want[k] = v
					continue
				}
				_, found := want[k]
				if m.Delete(k) != found {
					t.Fatalf("Delete(%s) is not %v", k, found)
				}
				delete(want, k)
			}
			comparePacked(t, &m, want)
			if rapid.Bool().Draw(t, "fork") {
				frozen = append(frozen, moment{m, maps.Clone(want)})
				m = m.Fork()
			}
		}
		for i := range frozen {
			comparePacked(t, &frozen[i].m, frozen[i].want)
		}
	})
}

// TestPackedLocateNext compares LocateNext with a search of sorted keys. Most steps then change the
// key that it has found, or a key beside it, because a change relies on the remembered place.
func TestPackedLocateNext(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var m, frozen Packed
		want := map[string]string{}
		var wantFrozen map[string]string
		size := rapid.SampledFrom([]int{1, 10, 200, 2000}).Draw(t, "size")
		set := func(k string, n int) {
			want[k] = strings.Repeat(string(rune('a'+n%26)), n%size)
			m.Set(k, []byte(want[k]))
		}
		for i := range rapid.IntRange(0, 200).Draw(t, "keys") {
			set(fmt.Sprintf("k%04d", i*577%3000), i*31)
		}
		for i := range rapid.IntRange(1, 200).Draw(t, "steps") {
			from := fmt.Sprintf("k%04d", rapid.IntRange(0, 3000).Draw(t, "from"))
			from = from[:len(from)-rapid.IntRange(0, 5).Draw(t, "cut")]
			keys := slices.Sorted(maps.Keys(want))
			at, _ := slices.BinarySearch(keys, from)
			key, value, found := m.LocateNext(from)
			if found != (at < len(keys)) || found && (key != keys[at] || string(value) != want[key]) {
				t.Fatalf("LocateNext(%q) is %q, %q, %v", from, key, value, found)
			}
			if found && !m.isSought(key) {
				t.Fatalf("the place of %q is not remembered", key)
			}
			if value, _ := m.Get(key); string(value) != want[key] {
				t.Fatalf("Get(%q) is %q after LocateNext", key, value)
			}
			if rapid.IntRange(0, 9).Draw(t, "fork") == 0 {
				frozen = m
				wantFrozen = maps.Clone(want)
				m = frozen.Fork()
			}
			switch rapid.SampledFrom([]string{"delete", "delete", "set", "set from", ""}).Draw(t, "edit") {
			case "delete":
				m.Delete(key)
				delete(want, key)
			case "set":
				set(cmp.Or(key, "k"), i*31)
			case "set from":
				set(cmp.Or(from, "k"), i*31)
			}
		}
		comparePacked(t, &m, want)
		comparePacked(t, &frozen, wantFrozen)
	})
}

func comparePacked(t *rapid.T, m *Packed, want map[string]string) {
	if m.Len() != len(want) {
		t.Fatalf("Len is %d, not %d", m.Len(), len(want))
	}
	keys := slices.Sorted(maps.Keys(want))
	compare := func(from string, keys []string) {
		n := 0
		for k, v := range m.From(from) {
			if n == len(keys) || string(k) != keys[n] || string(v) != want[string(k)] {
				t.Fatalf("after %d of %d keys from %q comes %q", n, len(keys), from, k)
			}
			n++
		}
		if n < len(keys) {
			t.Fatalf("%d of %d keys come from %q", n, len(keys), from)
		}
	}
	compare("", keys)
	first := m.First()
	if (first == nil) != (len(keys) == 0) || first != nil && string(first) != keys[0] {
		t.Fatalf("First is %q, of %d keys", first, len(keys))
	}
	for range 3 {
		from := fmt.Sprintf("k%04d", rapid.IntRange(0, 3000).Draw(t, "from"))
		at, found := slices.BinarySearch(keys, from)
		compare(from, keys[at:])
		if v, ok := m.Get(from); ok != found || string(v) != want[from] {
			t.Fatalf("Get(%s) is %q, %v", from, v, ok)
		}
		k, v, ok := m.Before(from)
		if ok != (at > 0) || ok && (string(k) != keys[at-1] || string(v) != want[keys[at-1]]) {
			t.Fatalf("Before(%s) is %q, %q, %v", from, k, v, ok)
		}
	}
	if first, p, _ := btree.Floor(&m.pages, "\xff"); first != m.topFrom || p != m.top {
		t.Fatalf("the last page is from %q, and the top is another, from %q", first, m.topFrom)
	}
	if p, _ := btree.Get(&m.pages, m.drainedFrom); m.drained != nil && m.drained != p {
		t.Fatalf("the drained page is not the one from %q", m.drainedFrom)
	}
	last := []byte(nil)
	for first, p := range btree.All(&m.pages) {
		if len(p.records) == 0 {
			continue
		}
		k, _, rest := split(p.records)
		if string(k) < first || bytes.Compare(k, last) < 0 {
			t.Fatalf("a page from %q begins with %q", first, k)
		}
		if len(rest) > 0 && len(p.records) > pageBytes {
			t.Fatalf("a page has %d bytes", len(p.records))
		}
		last = k
	}
}

// Records take little more than their bytes, in whatever order they come, and leave nothing.
func TestPackedTakesLittle(t *testing.T) {
	slow.Long(t)
	const records = 50_000
	for name, c := range map[string]struct {
		number func(i int) int
		most   float64 // of the bytes of a record
	}{
		"ascending":               {func(i int) int { return i }, 1.35},
		"ascending below another": {func(i int) int { return (i + records - 1) % records }, 1.35},
		"descending":              {func(i int) int { return records - i }, 1.35},
		"shuffled":                {func(i int) int { return i * 30_011 % records }, 1.8},
	} {
		var m Packed
		live := func() int {
			var s runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&s)
			return int(s.HeapAlloc)
		}
		before := live()
		for i := range records {
			m.Set(fmt.Sprintf("key-%08d", c.number(i)), []byte("0123456789"))
		}
		each := float64(live()-before) / records
		t.Logf("%s: %.1f bytes a record of 24", name, each)
		if each > 24*c.most {
			t.Errorf("%s: %.1f bytes a record of 24", name, each)
		}
		for i := range records {
			m.Delete(fmt.Sprintf("key-%08d", i*7_919%records))
		}
		if pages := btree.Len(&m.pages); m.Len() > 1 || pages > 2 {
			t.Errorf("%s: %d records and %d pages are left", name, m.Len(), pages)
		}
	}
}

func BenchmarkPacked(b *testing.B) {
	var m Packed
	key := func(i uint64) string { return fmt.Sprintf("%016x", (i&(1<<20-1))*0x9e3779b97f4a7c15) }
	var keys []string
	for i := range uint64(1 << 20) {
		keys = append(keys, key(i))
		m.Set(keys[i], []byte("0123456789"))
	}
	at := func(i int) string { return keys[i&(1<<20-1)] }
	b.Run("get", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			m.Get(at(i))
		}
	})
	b.Run("set", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			m.Set(at(i), []byte("9876543210"))
		}
	})
	b.Run("fork and set", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			m = m.Fork()
			m.Set(at(i), []byte("9876543210"))
		}
	})
}

// A restore sets all keys in ascending order, so a restart takes as long as that does.
func TestPackedGrowsInOrderByWholePages(t *testing.T) {
	keys, value := make([]string, 10_000), make([]byte, 100)
	for i := range keys {
		keys[i] = fmt.Sprintf("key-%08d", i)
	}
	var m Packed
	allocations := testing.AllocsPerRun(1, func() {
		m = Packed{}
		for _, k := range keys {
			m.Set(k, value)
		}
	})
	// A page needs itself, its records, its key, and its share of the tree.
	if each := allocations / float64(btree.Len(&m.pages)); each > 4 {
		t.Errorf("a page takes %.1f allocations", each)
	}
}
