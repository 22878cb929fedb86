package node

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/poll"
)

// TestLeaderWaitsForHandover: a request that takes the leadership from a node waits until
// Config.PrepareTransfer has moved that node's Redis clients away.
func TestLeaderWaitsForHandover(t *testing.T) {
	for name, request := range map[string]func(leader uint64) api.AdminRequest{
		"transfer": func(uint64) api.AdminRequest { return api.AdminRequest{Op: api.AdminTransfer} },
		"remove": func(leader uint64) api.AdminRequest {
			return api.AdminRequest{Op: api.AdminRemove, Node: leader}
		},
	} {
		t.Run(name, func(t *testing.T) { testLeaderWaitsForHandover(t, request) })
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

	ctx, cancel := context.WithTimeout(t.Context(), patience)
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
