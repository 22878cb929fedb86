package node

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// TestFullHeap: a node with a full heap counts as one with a full disk, unless the quota is off.
func TestFullHeap(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		for id, config := range c.configs {
			config.Settings = api.DefaultSettings()
			config.Settings.MaxDataBytes = 1 << 20
			c.configs[id] = config
		}
		c.Start(1, 2, 3)
		first := c.Leader()
		do(t, c.Nodes[first], "a")
		full := health.Heap{Live: 50 << 20, Limit: 100 << 20}
		c.Nodes[first].SetHeap(full)
		poll.Eventually(t, "the leader hands over, and refuses writes", func() bool {
			return c.Leader() != first && c.Nodes[first].status().Health == api.HealthMemoryFull &&
				refuses(c.Nodes[first])
		})
		leader := c.Nodes[c.Leader()]
		do(t, leader, "b")

		for _, n := range c.Nodes {
			if n != leader {
				n.SetHeap(full)
			}
		}
		poll.Eventually(t, "a full majority stops writes", func() bool { return refuses(leader) })

		off := api.EncodeSettings(nil, api.SettingsChange{Keep: api.KeepAll, NoQuota: true})
		poll.Eventually(t, "the quota is turned off", func() bool {
			r, _ := leader.Do(t.Context(), api.Request{Kind: api.SettingsCommand, Command: off})
			return r.Outcome == api.Applied
		})
		poll.Eventually(t, "writes resume, with a warning", func() bool {
			s := c.Nodes[first].status()
			return s.Health == api.HealthOK && strings.Contains(s.Warning, "live heap") &&
				s.WarningAdvisory && !refuses(c.Nodes[first])
		})
	})
}
