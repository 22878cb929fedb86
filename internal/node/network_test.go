package node

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/etcdraft"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/raft"
)

// TestOwnNetwork runs nodes over a program's connections, on each engine. A damaged node asks for
// its repair through them, and gets a snapshot.
func TestOwnNetwork(t *testing.T) {
	t.Parallel()
	etcd := replica.EngineKind{
		Name: etcdraft.Name,
		New:  func(c raft.Config, d raft.Restored) replica.Engine { return etcdraft.New(c, d) },
	}
	for _, engine := range []replica.EngineKind{replica.Native, etcd} {
		t.Run(engine.Name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				network := pipenet.New()
				addresses := map[uint64]string{1: "one", 2: "two", 3: "three"}
				c := newCluster(t, 3)
				start := func(id uint64) {
					config := c.configs[id]
					config.Engine, config.Cluster = engine, addresses
					config.PeerListener, config.Dial = network.Listen(addresses[id]), network.Dial
					config.SelfRepair = true
					config.SnapshotCount, config.TrailingBytes = 1, 1
					c.configs[id] = config
					c.Start(id)
				}
				for id := range addresses {
					start(id)
				}
				leader, id := c.Leader(), c.Follower()
				poll.Eventually(t, "the log is compacted", func() bool {
					c.Nodes[leader].Do(t.Context(), request("a"))
					return c.Nodes[leader].status().FirstIndex > 2
				})
				c.shutDown(id)
				if err := os.Remove(filepath.Join(c.configs[id].Dir, "mark")); err != nil {
					t.Fatal(err)
				}
				start(id)
				n := c.Nodes[id]
				poll.Eventually(t, "the node is repaired", func() bool {
					s := n.status()
					return n.Repairs() == 1 && s.Health == api.HealthOK && s.Role == "follower"
				})
				if r := n.Query(t.Context(), nil, api.ReadOptions{}); len(r.Reply) == 0 {
					t.Errorf("the state is %+v", r)
				}
				if err := n.TryPeer(t.Context(), addresses[leader]); err != nil {
					t.Errorf("a trial connection: %v", err)
				}
			})
		})
	}
}
