package node

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// TestRepairOfLateDamage: a snapshot passes the check, and is damaged when the state is restored
// from it. The node has met its peers by then, and is repaired all the same.
func TestRepairOfLateDamage(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		for id, config := range c.configs {
			config.SelfRepair, config.SnapshotCount = true, 1
			c.configs[id] = config
		}
		c.Start(1, 2, 3)
		id := c.Follower()
		poll.Eventually(t, "a write is applied", func() bool {
			r, _ := c.Nodes[id].Do(t.Context(), request("a"))
			return r.Outcome == api.Applied
		})
		poll.Eventually(t, "a snapshot is saved", func() bool {
			return c.Nodes[id].status().SnapshotIndex > 0
		})
		before := c.Nodes[id].status().Incarnation
		c.shutDown(id)

		config := c.configs[id]
		config.Machine = func() statemachine.Machine { // called between the two reads of the snapshot
			names, _ := filepath.Glob(filepath.Join(config.Dir, "snap-*"))
			for _, name := range names {
				if info, err := os.Stat(name); err != nil || os.Truncate(name, info.Size()-1) != nil {
					t.Errorf("cannot damage %s", name)
				}
			}
			return &tape{}
		}
		c.configs[id] = config
		c.Start(id)
		n := c.Nodes[id]
		poll.Eventually(t, "the node votes again", func() bool {
			s := n.status()
			return s.Health == api.HealthOK && s.Role == "follower" && s.Incarnation != before
		})
		if r := n.Query(t.Context(), nil, api.ReadOptions{}); len(r.Reply) == 0 || n.Repairs() != 1 {
			t.Errorf("%d repairs, and the state is %+v", n.Repairs(), r)
		}
	})
}
