package torture

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// TestDrawsValidRedisOperations checks that a client that holds a lease from HTTP draws only what
// the Redis protocol has, and keeps its lease.
func TestDrawsValidRedisOperations(t *testing.T) {
	in := set{number: 1}
	c := &loadClient{random: rand.New(rand.NewPCG(1, 1)), leases: map[string]uint64{in.stack(): 7}}
	var text bytes.Buffer
	w := history.NewWriter(&text, history.Header{})
	for c.made = range 1000 {
		for _, op := range []history.Op{c.drawScript(in), c.drawForCollection(in)} {
			op.Outcome, op.Code = history.Unknown, "timeout"
			w.Op(op)
		}
	}
	if err := w.End(0, false); err != nil {
		t.Fatal(err)
	}
	if _, err := history.Read(&text); err != nil || len(c.leases) != 1 {
		t.Errorf("error %v, leases %v", err, c.leases)
	}
}
