// Package localcluster runs a cluster inside a test's process, over loopback or over pipes. It
// assigns IDs, addresses and directories, starts and stops the nodes, and waits until they agree.
// Package proc does the same with real processes.
//
// A test supplies the type of its nodes: a bare node, a gateway, a server or a public Node. This
// package imports none of those layers, so that their internal tests can use it too.
package localcluster

import (
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/internal/base/ports"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// Member is the configuration that the cluster assigns to a node. It stays valid over restarts.
type Member struct {
	ID   uint64 // from 1
	Dir  string
	Peer string // the address on which the node listens for peers
	// Peers maps each other node's ID to the address at which this node dials it, and this node's ID
	// to Peer.
	Peers map[uint64]string
}

// Driver has the functions by which a cluster controls nodes of type N.
type Driver[N any] struct {
	Start  func(Member) (N, error)
	Stop   func(N)
	Status func(N) api.Status

	// OnPipes gives the nodes addresses of package pipenet instead of loopback ports. Start must then
	// connect each node to a pipenet.Network.
	OnPipes bool

	// Proxy, if set, starts a proxy for the link from one node to another, whose address is target.
	// It returns the address of the proxy.
	Proxy func(from, to uint64, target string) string
}

// Cluster is a cluster of nodes of type N. Its methods are safe for concurrent use.
type Cluster[N any] struct {
	Members []Member // in the order of their IDs

	// Nodes has the running nodes by ID. Use Node instead while another goroutine starts or stops
	// nodes.
	Nodes map[uint64]N

	t      testing.TB
	driver Driver[N]
	mu     sync.Mutex   // guards Nodes and latest
	latest map[uint64]N // like Nodes, but includes stopped nodes
}

// New returns a cluster in which no node runs yet. Running nodes are stopped when the test ends.
func New[N any](t testing.TB, size int, driver Driver[N]) *Cluster[N] {
	t.Helper()
	slow.Long(t)
	c := &Cluster[N]{t: t, driver: driver, Nodes: map[uint64]N{}, latest: map[uint64]N{}}
	for i, address := range newAddresses(t, size, driver.OnPipes) {
		c.Members = append(c.Members, Member{
			ID: uint64(i + 1), Dir: t.TempDir(), Peer: address, Peers: map[uint64]string{},
		})
	}
	for _, from := range c.Members {
		for _, to := range c.Members {
			from.Peers[to.ID] = to.Peer
			if driver.Proxy != nil && from.ID != to.ID {
				from.Peers[to.ID] = driver.Proxy(from.ID, to.ID, to.Peer)
			}
		}
	}
	t.Cleanup(c.StopAll)
	return c
}

func newAddresses(t testing.TB, count int, onPipes bool) (addresses []string) {
	t.Helper()
	if onPipes {
		for range count {
			addresses = append(addresses, pipenet.NewAddress())
		}
		return addresses
	}
	free, err := ports.Free(count)
	if err != nil {
		t.Fatal(err)
	}
	for _, port := range free {
		addresses = append(addresses, ports.Loopback(port))
	}
	return addresses
}

// Start starts or restarts the given nodes, one after another.
func (c *Cluster[N]) Start(ids ...uint64) {
	c.t.Helper()
	for _, id := range ids {
		n, err := c.driver.Start(c.Members[id-1])
		if err != nil {
			c.t.Fatalf("cannot start node %d: %v", id, err)
		}
		c.mu.Lock()
		c.Nodes[id] = n
		c.latest[id] = n
		c.mu.Unlock()
	}
}

// StartAll starts all nodes, and returns them in the order of their IDs.
func (c *Cluster[N]) StartAll() (nodes []N) {
	c.t.Helper()
	for _, m := range c.Members {
		c.Start(m.ID)
		nodes = append(nodes, c.Node(m.ID))
	}
	return nodes
}

// Stop stops the given nodes concurrently. It skips a node that is not running.
func (c *Cluster[N]) Stop(ids ...uint64) {
	var stopping sync.WaitGroup
	c.mu.Lock()
	for _, id := range ids {
		if n, running := c.Nodes[id]; running {
			delete(c.Nodes, id)
			stopping.Go(func() { c.driver.Stop(n) })
		}
	}
	c.mu.Unlock()
	stopping.Wait()
}

// StopAll stops all running nodes concurrently.
func (c *Cluster[N]) StopAll() { c.Stop(c.running()...) }

// Node returns the latest instance of a node, even if it has stopped.
func (c *Cluster[N]) Node(id uint64) N {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest[id]
}

// Status returns a node's own view of its status.
func (c *Cluster[N]) Status(id uint64) api.Status { return c.driver.Status(c.Node(id)) }

// running returns the sorted IDs of the running nodes.
func (c *Cluster[N]) running() []uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.Nodes))
}

// awaitAll waits until ok accepts the status of each given node, and returns the statuses. For
// comparison, ok also receives the status of the first node.
func (c *Cluster[N]) awaitAll(
	condition string, ids []uint64, ok func(s, first api.Status) bool,
) []api.Status {
	c.t.Helper()
	statuses := make([]api.Status, len(ids))
	poll.Eventually(c.t, condition, func() bool {
		for i, id := range ids {
			statuses[i] = c.Status(id)
			if !ok(statuses[i], statuses[0]) {
				return false
			}
		}
		return true
	}, poll.Report(func() any { return statuses }))
	return statuses
}

// Await waits until ok accepts the status of a node.
func (c *Cluster[N]) Await(id uint64, condition string, ok func(api.Status) bool) {
	c.t.Helper()
	c.awaitAll(condition, []uint64{id}, func(s, _ api.Status) bool { return ok(s) })
}

// Leader waits until the given nodes have applied an entry and agree on a leader among them, and
// returns the leader's ID. Without arguments, it waits for all running nodes.
func (c *Cluster[N]) Leader(among ...uint64) uint64 {
	c.t.Helper()
	if len(among) == 0 {
		among = c.running()
	}
	statuses := c.awaitAll("the nodes agree on a leader", among, func(s, first api.Status) bool {
		if s.NodeID == s.LeaderID && s.Role != "leader" {
			return false
		}
		agrees := s.LeaderID == first.LeaderID && s.Term == first.Term
		return agrees && s.Applied > 0 && slices.Contains(among, s.LeaderID)
	})
	return statuses[0].LeaderID
}

// Follower waits for a leader, and returns the ID of another running node.
func (c *Cluster[N]) Follower() uint64 {
	c.t.Helper()
	leader := c.Leader()
	for _, id := range c.running() {
		if id != leader {
			return id
		}
	}
	c.t.Fatal("no follower is running")
	return 0
}

// AwaitVersion waits until all running nodes have the given cluster version.
func (c *Cluster[N]) AwaitVersion(version uint64) {
	c.t.Helper()
	c.awaitAll("the cluster version", c.running(), func(s, _ api.Status) bool {
		return s.ClusterVersion == version
	})
}

// Converge waits until all running nodes have applied their whole logs, up to the same index. It
// fails the test if their state hashes differ.
func (c *Cluster[N]) Converge() {
	c.t.Helper()
	c.awaitAll("the nodes have applied the same entries", c.running(), func(s, first api.Status) bool {
		caughtUp := s.Applied > 0 && s.Applied == s.LastIndex && s.Applied == first.Applied
		if caughtUp && s.StateHash != first.StateHash {
			c.t.Fatalf("after entry %d, node %d has the state hash %s, but node %d has %s",
				s.Applied, s.NodeID, s.StateHash, first.NodeID, first.StateHash)
		}
		return caughtUp
	})
}
