package node

import (
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

// TestLeadershipMovesOnce: a follower that was asked to have leadership handed to anybody else may
// hear of the new leader before the old one's answer. It must not have that one hand over as well.
func TestLeadershipMovesOnce(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		for id, config := range c.configs {
			config.Election = 5 * time.Second // nobody stands but who is told to
			c.configs[id] = config
		}
		c.Start(1, 2, 3)
		for range 10 {
			lead, asked := c.Leader(), c.Follower()
			before := c.Nodes[lead].status().Term
			r := c.Nodes[asked].Administer(t.Context(), api.AdminRequest{Op: api.AdminTransfer})
			if r.Outcome != api.Applied {
				t.Fatalf("asked at node %d: %+v", asked, r)
			}
			if c.Leader() == lead || r.Term != before+1 {
				t.Fatalf("asked at node %d in term %d to have node %d hand over; node %d leads in %d",
					asked, before, lead, c.Leader(), r.Term)
			}
		}
	})
}
