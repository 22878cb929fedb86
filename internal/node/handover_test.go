package node

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// TestLeaderWaitsForHandover: a request that takes the leadership from a node waits until
// Config.PrepareTransfer has moved that node's Redis clients away.
func TestLeaderWaitsForHandover(t *testing.T) {
	t.Parallel()
	for name, request := range map[string]func(leader uint64) api.AdminRequest{
		"transfer": func(uint64) api.AdminRequest { return api.AdminRequest{Op: api.AdminTransfer} },
		"remove": func(leader uint64) api.AdminRequest {
			return api.AdminRequest{Op: api.AdminRemove, Node: leader}
		},
	} {
		t.Run(name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) { testLeaderWaitsForHandover(t, request) })
		})
	}
}

func testLeaderWaitsForHandover(t *testing.T, request func(leader uint64) api.AdminRequest) {
	c := newCluster(t, 3)
	var calls [4]atomic.Int32 // by node ID
	var clientsLeft atomic.Bool
	for id, config := range c.configs {
		config.Election = 5 * time.Second // only the request changes the leader
		config.PrepareTransfer = func() bool {
			calls[id].Add(1)
			return clientsLeft.Load()
		}
		c.configs[id] = config
	}
	c.Start(1, 2, 3)
	leader := c.Leader()
	asked := c.Nodes[c.Follower()]
	do(t, asked, "x")
	c.Converge()
	term := asked.status().Term

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	replies := make(chan api.AdminReply, 1)
	go func() { replies <- asked.Administer(ctx, request(leader)) }()
	poll.Eventually(t, "the leader waits for its clients, or the request ends", func() bool {
		return calls[leader].Load() >= 10 || len(replies) > 0
	})
	if len(replies) > 0 || asked.status().Term != term {
		t.Fatalf("node %d has not waited for its clients; it called PrepareTransfer %d times", leader,
			calls[leader].Load())
	}
	clientsLeft.Store(true)
	if r := <-replies; r.Outcome != api.Applied || r.Term == term {
		t.Errorf("in term %d, the request ends with %+v", term, r)
	}
}

// TestFollowersPrepareForHandover: before the leadership moves, by a request or because the leader
// stops, the followers prepare their Redis clients too.
func TestFollowersPrepareForHandover(t *testing.T) {
	t.Parallel()
	for name, stops := range map[string]bool{"transfer": false, "stop": true} {
		t.Run(name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				cluster := newCluster(t, 3)
				var calls [4]atomic.Int32 // by node ID
				for id, config := range cluster.configs {
					config.Election = 5 * time.Second // only the test changes the leader
					config.AdvertiseRESP = "node.invalid:6379"
					config.PrepareTransfer = func() bool { return calls[id].Add(1) > 1 }
					cluster.configs[id] = config
				}
				cluster.Start(1, 2, 3)
				cluster.AwaitVersion(api.ClusterVersion)
				leader, follower := cluster.Leader(), cluster.Follower()
				do(t, cluster.Nodes[follower], "x")
				cluster.Converge()

				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				request := api.AdminRequest{Op: api.AdminTransfer}
				if stops {
					if err := cluster.Nodes[leader].Close(ctx); err != nil {
						t.Fatal(err)
					}
				} else if r := cluster.Nodes[leader].Administer(ctx, request); r.Code != "" {
					t.Fatalf("the transfer ends with %+v", r)
				}
				if n := calls[follower].Load(); n < 2 {
					t.Errorf("the follower was asked %d times, and is ready at the second", n)
				}
			})
		})
	}
}
