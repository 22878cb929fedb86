package handlers

import (
	"bytes"
	"testing"

	"github.com/drystone-store/drystone/internal/store/redis"
)

func FuzzGroupRead(f *testing.F) {
	f.Add("group streams c count 1 noack block 0 streams a b > 0")
	f.Fuzz(func(t *testing.T, line string) {
		var p redis.Parser
		r := parseGroupRead(&p, bytes.Fields([]byte(line)))
		if len(r.keys) != len(r.ids) || (len(r.keys) == 0) != (p.Err != nil) {
			t.Fatalf("keys %q, IDs %q, error %v", r.keys, r.ids, p.Err)
		}
	})
}
