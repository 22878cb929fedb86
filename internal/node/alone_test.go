package node

import (
	"context"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

// TestWhatIsLeftAlone: all nodes stop, and one comes back. Whoever asks for what it has gets all
// but the last moments, with the truth that nobody knows how old that is.
func TestWhatIsLeftAlone(t *testing.T) {
	c := newCluster(t, 3)
	c.start(1, 2, 3)
	c.leader()
	for range 5 {
		// A majority need not include node 1, so wait until it has each write, too.
		index := do(t, c.nodes[1], "x").Index
		eventually(t, "it is durable", func() bool { return c.nodes[1].status().Durable >= index })
	}
	for id := uint64(1); id <= 3; id++ {
		c.kill(id)
	}
	c.start(1)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	stale := api.ReadOptions{Consistency: api.Stale}
	eventually(t, "it shows what it had", func() bool {
		r := c.nodes[1].Query(ctx, nil, stale)
		return r.Code == "" && len(r.Reply) >= len("x x x x") && r.StaleMs == api.NeverHeardMs
	})
}
