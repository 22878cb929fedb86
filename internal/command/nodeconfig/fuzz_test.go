package nodeconfig

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// FuzzMembers: an accepted list reads the same after it was printed. Its addresses are valid, and
// no two nodes have the same.
func FuzzMembers(f *testing.F) {
	for _, text := range []string{
		"http://127.0.0.1:12379,b:2", "3=a:1,1=http://b:2/", "[::1]:1", "1=a:1,1=b:1", "a:1,a:1",
		"18446744073709551616=a:1", "a:65536", ":1", "1=h=1:2", "http:// :0",
		strings.Repeat("h", 299) + ":1",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		list, err := parseMembers(text)
		if err != nil {
			return
		}
		again, err := parseMembers(list.String())
		if err != nil || !cmp.Equal(list, again) {
			t.Errorf("%q prints as %q, which reads as %v, %v", text, list, again, err)
		}
		if n := strings.Count(text, ",") + 1; len(list) != n && strings.TrimSpace(text) != "" {
			t.Errorf("%q has %d nodes, and %d are read", text, n, len(list))
		}
		seen := map[string]bool{}
		for id, address := range list {
			if _, err := checkAddress(address); err != nil || id == 0 || seen[address] {
				t.Errorf("node %d is at %q: %v", id, address, err)
			}
			seen[address] = true
		}
	})
}

// FuzzSize: an accepted size is not negative, and reads the same after it was printed.
func FuzzSize(f *testing.F) {
	for _, s := range []string{"0", " 64 MiB ", "1kB", "9223372036854775807", "8388608TiB", "-1",
		"1e3", "0x10", "1_000", "B"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var s, again byteSize
		if s.Set(text) != nil {
			return
		}
		if err := again.Set(s.String()); err != nil || again != s || s < 0 {
			t.Errorf("%q is %d, prints as %q and reads as %d: %v", text, s, s.String(), again, err)
		}
	})
}
