package node

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// TestRepairOfLateDamage: a snapshot passes the check, and is damaged when the state is restored
// from it. The node has met its peers by then, and is repaired all the same.
func TestRepairOfLateDamage(t *testing.T) {
	c := newCluster(t, 3)
	for id, config := range c.configs {
		config.SelfRepair, config.SnapshotCount = true, 1
		c.configs[id] = config
	}
	c.start(1, 2, 3)
	id := c.follower()
	eventually(t, "a write is applied", func() bool {
		r, _ := c.nodes[id].Do(t.Context(), request("a"))
		return r.Outcome == api.Applied
	})
	eventually(t, "a snapshot is saved", func() bool { return c.nodes[id].status().SnapshotIndex > 0 })
	before := c.nodes[id].status().Incarnation
	c.stop(id)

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
	c.start(id)
	n := c.nodes[id]
	eventually(t, "the node votes again", func() bool {
		s := n.status()
		return s.Health == api.HealthOK && s.Role == "follower" && s.Incarnation != before
	})
	if r := n.Query(t.Context(), nil, api.ReadOptions{}); len(r.Reply) == 0 || n.Repairs() != 1 {
		t.Errorf("%d repairs, and the state is %+v", n.Repairs(), r)
	}
}
