package node

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
)

// TestFullHeap: a node with a full heap counts as one with a full disk, unless the quota is off.
func TestFullHeap(t *testing.T) {
	c := newCluster(t, 3)
	for id, config := range c.configs {
		config.Settings = api.DefaultSettings()
		config.Settings.MaxDataBytes = 1 << 20
		c.configs[id] = config
	}
	c.start(1, 2, 3)
	first := c.leader()
	do(t, c.nodes[first], "a")
	full := host.Heap{Live: 50 << 20, Limit: 100 << 20}
	c.nodes[first].SetHeap(full)
	eventually(t, "the leader hands over, and refuses writes", func() bool {
		return c.leader() != first && c.nodes[first].status().Health == api.HealthMemoryFull &&
			refuses(c.nodes[first])
	})
	leader := c.nodes[c.leader()]
	do(t, leader, "b")

	for _, n := range c.nodes {
		if n != leader {
			n.SetHeap(full)
		}
	}
	eventually(t, "a full majority stops writes", func() bool { return refuses(leader) })

	off := api.EncodeSettings(nil, api.SettingsChange{Keep: api.KeepAll, NoQuota: true})
	eventually(t, "the quota is turned off", func() bool {
		r, _ := leader.Do(t.Context(), api.Request{Kind: api.SettingsCommand, Command: off})
		return r.Outcome == api.Applied
	})
	eventually(t, "writes resume, with a warning", func() bool {
		s := c.nodes[first].status()
		return s.Health == api.HealthOK && strings.Contains(s.Warning, "live heap") &&
			s.WarningAdvisory && !refuses(c.nodes[first])
	})
}
