package node

import (
	"context"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// TestWhatIsLeftAlone: all nodes stop, and one comes back. Whoever asks for what it has gets all
// but the last moments, with the truth that nobody knows how old that is.
func TestWhatIsLeftAlone(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.Start(1, 2, 3)
		c.Leader()
		for range 5 {
			// A majority need not include node 1, so wait until it has each write, too.
			index := do(t, c.Nodes[1], "x").Index
			poll.Eventually(t, "it is durable", func() bool { return c.Nodes[1].status().Durable >= index })
		}
		for id := uint64(1); id <= 3; id++ {
			c.Stop(id)
		}
		c.Start(1)
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		stale := api.ReadOptions{Consistency: api.Stale}
		poll.Eventually(t, "it shows what it had", func() bool {
			r := c.Nodes[1].Query(ctx, nil, stale)
			return r.Code == "" && len(r.Reply) >= len("x x x x") && r.StaleMs == api.NeverHeardMs
		})
	})
}
