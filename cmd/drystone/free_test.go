package main

import (
	"encoding/json"
	"strings"
	"testing"
)

// A command frees a large reply once it has printed it, unless the user chose the key.
func TestCommandsFreeLargeReplies(t *testing.T) {
	t.Parallel()
	n := newMemoryNode(t, nil)
	for _, c := range []struct {
		bytes   int
		flags   []string
		outcome string
	}{
		{10, nil, "applied"}, {2000, nil, "no longer stored"}, {2000, []string{"--key", "k"}, "applied"},
	} {
		n.txn(`{"do":"push","stack":"s","value":"` + strings.Repeat("x", c.bytes) + `"}`)
		var popped struct {
			Values    []string
			RequestID string `json:"request_id"`
		}
		out := wantOK(t, append(c.flags, "--endpoints", n.url, "--json", "pop", "s")...)
		if err := json.Unmarshal([]byte(out), &popped); err != nil || len(popped.Values[0]) != c.bytes {
			t.Fatalf("%.100s: %v", out, err)
		}
		out, errs, _ := drystone(t, "--endpoints", n.url, "request", popped.RequestID)
		if !strings.Contains(out+errs, c.outcome) {
			t.Errorf("%+v: %.100s%s", c, out, errs)
		}
	}
}
