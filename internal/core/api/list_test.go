package api

import (
	"bytes"
	"slices"
	"testing"
)

func FuzzList(f *testing.F) {
	f.Add(EncodeList([][]byte{[]byte("a"), nil, make([]byte, 200)}))
	f.Add([]byte{1, 'a', 5, 'b'})
	f.Fuzz(func(t *testing.T, list []byte) {
		items, count := slices.Collect(ListItems(list)), CountList(list)
		if whole := bytes.Equal(EncodeList(items), list); whole && count != len(items) ||
			!whole && count != 0 {
			t.Errorf("%q has the items %q, and counts as %d", list, items, count)
		}
	})
}
