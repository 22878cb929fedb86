package node

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// TestTheTableFillsUp: the status warns long before writes are refused.
func TestTheTableFillsUp(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 1)
		config := c.configs[1]
		config.Settings = api.DefaultSettings()
		config.Settings.MaxRequestsBytes = 100_000
		c.configs[1] = config
		c.Start(1)
		n := c.Nodes[1]
		push := func(key string) api.Result {
			result, _ := n.Do(context.Background(), api.Request{
				Identity: api.Identity{Key: key}, Command: []byte("x"),
			})
			return result
		}
		poll.Eventually(t, "a write", func() bool { return push("first").Outcome == api.Applied })
		poll.Eventually(t, "all is well", func() bool {
			s := n.status()
			return s.Warning == "" && s.Health == api.HealthOK
		})
		warned, keys := 0, 0
		for ; push(fmt.Sprint("key", keys)).Code != api.CodeTableFull; keys++ {
			if s := n.status(); warned == 0 && s.Warning != "" {
				warned = keys
				if !strings.Contains(s.Warning, "50 % full") || s.Health != api.HealthOK {
					t.Errorf("half full: %s, %s", s.Health, s.Warning)
				}
			}
		}
		if warned < keys/3 || warned > 2*keys/3 {
			t.Errorf("the first of %d keys with a warning was the %dth", keys, warned)
		}
		if s := n.status(); s.Health != api.HealthDegraded || !strings.Contains(s.Warning, "is full") {
			t.Errorf("in the end it is %s, %s", s.Health, s.Warning)
		}
	})
}
