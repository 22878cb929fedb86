package node

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// A leader hangs in a query while no entry waits. It is not healthy, hands over, and is not given
// the leadership again before it has recovered.
func TestHungApplierGivesUpLeadership(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		held, asked := make(chan struct{}), make(chan struct{}, 1)
		release := sync.OnceFunc(func() { close(held) })
		defer release()
		for id := uint64(1); id <= 3; id++ {
			config := c.configs[id]
			config.ApplyTimeout = time.Second
			config.Machine = func() statemachine.Machine { return &tape{held: held, asked: asked} }
			c.configs[id] = config
			c.Start(id)
		}
		hung := c.Leader()
		n, other := c.Nodes[hung], c.Nodes[hung%3+1]
		poll.Eventually(t, "the version is raised", func() bool {
			return n.status().ClusterVersion >= api.MinClusterVersion
		})
		go n.Query(t.Context(), []byte("hold"), api.ReadOptions{Consistency: api.Stale})
		<-asked
		poll.Eventually(t, "the hung node is degraded, and another leads", func() bool {
			s := n.status()
			return s.Health == api.HealthDegraded && strings.Contains(s.Reason, "behind in applying") &&
				strings.Contains(s.Reason, "restart this one") && s.LeaderID != hung
		})
		do(t, other, "a")
		transfer := func() api.AdminReply {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			return other.Administer(ctx, api.AdminRequest{Op: api.AdminTransfer, Node: hung})
		}
		poll.Eventually(t, "a transfer to it is refused with the reason", func() bool {
			r := transfer()
			return r.Code == api.CodeTransferFailed && strings.Contains(r.Detail, "behind in applying")
		})
		release()
		poll.Eventually(t, "it is healthy, and leads again", func() bool {
			return n.status().Health == api.HealthOK && transfer().Code == ""
		})
	})
}

// All nodes are busy for longer than the apply timeout, and the followers finish first. The leader
// gets at least another timeout before it counts as hung.
func TestSharedLagDelaysTheTransfer(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		const timeout = time.Second
		c, release, asked := newCluster(t, 3), map[uint64]func(){}, make(chan struct{}, 3)
		for id := uint64(1); id <= 3; id++ {
			config, held := c.configs[id], make(chan struct{})
			release[id] = sync.OnceFunc(func() { close(held) })
			defer release[id]()
			config.ApplyTimeout = timeout
			config.Machine = func() statemachine.Machine { return &tape{held: held, asked: asked} }
			c.configs[id] = config
			c.Start(id)
		}
		leader := c.Leader()
		for _, n := range c.Nodes {
			poll.Eventually(t, "the version is raised", func() bool {
				return n.status().ClusterVersion >= api.MinClusterVersion
			})
		}
		began := time.Now()
		for _, n := range c.Nodes {
			go n.Query(t.Context(), []byte("hold"), api.ReadOptions{Consistency: api.Stale})
		}
		for id, n := range c.Nodes {
			poll.Eventually(t, "it lags", func() bool { return n.status().Health == api.HealthDegraded })
			if id != leader {
				release[id]()
			}
		}
		poll.Eventually(t, "another leads", func() bool {
			return c.Nodes[leader].status().LeaderID != leader
		})
		if took := time.Since(began); took < 2*timeout {
			t.Errorf("the leader handed over after %v", took)
		}
	})
}
