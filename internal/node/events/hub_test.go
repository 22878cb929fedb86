package events

import (
	"maps"
	"strings"
	"testing"
)

func FuzzParseCursor(f *testing.F) {
	f.Add("1-hpbuk3n2uj-49.2-hpbuk3n5ax-73.3-hpbuk3nj55-38")
	f.Add("1--2")
	f.Add("01-0-+2")
	f.Fuzz(func(t *testing.T, id string) {
		c, ok := ParseCursor(id)
		if !ok {
			return
		}
		again, ok := ParseCursor(c.String())
		if !ok || !maps.Equal(c, again) {
			t.Errorf("%q is %v, and then %v", id, c, again)
		}
	})
}

// What a busy node tells of an index it tells whole, and so do the others.
func TestMetersAgree(t *testing.T) {
	var leader, follower meter
	leader.most, follower.most = mostTold, mostTold
	told, both := 0, 0
	for i := range uint64(100_000) {
		a, b := leader.takes(i), follower.takes(i)
		if i%1000 == 999 { // each when its time has come
			leader.set(mostTold)
		}
		if i%1000 == 300 {
			follower.set(mostTold)
		}
		if i > 2000 && (a || b) {
			told++
			if a && b {
				both++
			}
		}
	}
	if told < 100 || told > 1100 || both < told*9/10 {
		t.Errorf("of 98 times 1000 indexes, %d are told, %d by both", told, both)
	}
}

// A Hub has room for so much, and says what is gone.
func TestHubKeepsTheLast(t *testing.T) {
	h := NewHub(3)
	from := h.Now()
	long := strings.Repeat("x", 1<<20)
	for range 10 {
		h.Tell(Fault{ID: "f", Text: long})
	}
	lines, end, gap := h.After(from)
	for more, next, _ := h.After(end); len(more) > 0; more, next, _ = h.After(end) {
		if lines, end = append(lines, more...), next; len(more) > 1 {
			t.Errorf("one batch has %d events of 1 MiB", len(more))
		}
	}
	if len(lines) != 7 || !gap || end != h.Now() {
		t.Errorf("it keeps %d events of 1 MiB, gap %v", len(lines), gap)
	}
	if lines, _, gap = h.After(end); len(lines) > 0 || gap {
		t.Errorf("after the last come %d, gap %v", len(lines), gap)
	}
	if lines, _, gap = h.After(h.Past(0)); len(lines) > 0 || gap {
		t.Errorf("no time ago were %d, gap %v", len(lines), gap)
	}
}
