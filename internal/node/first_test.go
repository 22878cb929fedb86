package node

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/node/transport"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/raft"
)

// Nobody votes before everybody has met; afterwards a majority is enough.
func TestFirstStart(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.Start(1, 2)
		for _, id := range []uint64{1, 2} {
			n := c.Nodes[id]
			poll.Eventually(t, "both wait for node 3", func() bool {
				return strings.HasPrefix(n.status().Reason, "bootstrap is waiting for node 3:")
			})
			if s := n.status(); s.Health != api.HealthBootstrapping || s.ClusterID != "" ||
				s.Term != 0 || len(s.Members) != 3 {
				t.Errorf("node %d: %+v", id, s)
			}
			r, _ := n.Do(context.Background(), request("a"))
			if r.Outcome != api.NotApplied || r.Code != api.CodeBootstrapping {
				t.Errorf("node %d: %+v", id, r)
			}
			q := n.Query(context.Background(), nil, api.ReadOptions{})
			if q.Code != api.CodeBootstrapping {
				t.Errorf("node %d: %+v", id, q)
			}
		}
		c.Start(3)
		c.Leader()
		do(t, c.Nodes[1], "a")
		if a, b := c.Nodes[1].status().ClusterID, c.Nodes[3].status().ClusterID; a != b {
			t.Errorf("clusters %s and %s", a, b)
		}
		for id := uint64(1); id <= 3; id++ {
			c.shutDown(id)
		}
		c.Start(1, 2)
		do(t, c.Nodes[1], "b")
		if got := tapeOf(t, c.Nodes[2]); got != "a b" {
			t.Errorf("read %q", got)
		}
	})
}

// An emptied directory never votes in the place of the one that did.
func TestWipedNode(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.Start(1, 2, 3)
		c.Leader()
		do(t, c.Nodes[1], "a")
		c.shutDown(3)
		config := c.configs[3]
		config.Dir = t.TempDir()
		c.configs[3] = config
		c.Start(3)
		n := c.Nodes[3]
		poll.Eventually(t, "it is refused by name", func() bool {
			return strings.Contains(n.status().Reason, "drystone member replace 3")
		})
		if s := n.status(); s.Health != api.HealthQuarantined || s.ClusterID != "" {
			t.Errorf("%+v", s)
		}
		if r, _ := n.Do(context.Background(), request("b")); r.Code != api.CodeQuarantined {
			t.Errorf("%+v", r)
		}
		// The others are a majority without it, and it is none with one of them.
		delete(c.Nodes, 3)
		do(t, c.Nodes[c.Leader()], "b")
		c.Nodes[3] = n
		c.Stop(1)
		poll.Eventually(t, "node 2 has no leader", func() bool {
			return c.Nodes[2].status().LeaderID == 0
		})
		if r, _ := n.Do(context.Background(), request("c")); r.Outcome != api.NotApplied {
			t.Errorf("%+v", r)
		}
	})
}

// A node of another cluster is refused, whoever dials.
func TestOtherCluster(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		ours, theirs := newCluster(t, 2), newCluster(t, 2)
		for _, c := range []*cluster{ours, theirs} {
			c.Start(1, 2)
			c.Leader()
		}
		ours.shutDown(2)
		theirs.shutDown(1) // or else their node 2 would find it, and only have moved
		theirs.shutDown(2)
		config := ours.configs[2]
		config.Dir = theirs.configs[2].Dir
		ours.configs[2] = config
		ours.Start(2)
		for id, n := range ours.Nodes {
			poll.Eventually(t, "each is told", func() bool {
				s := n.status()
				return s.Health == api.HealthNoLeader && strings.Contains(s.Reason, "belongs to cluster")
			})
			if s := n.status(); s.LeaderID != 0 {
				t.Errorf("node %d follows %d", id, s.LeaderID)
			}
		}
	})
}

// A directory is another's: the start says so and changes nothing.
func TestOtherNode(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.Start(1, 2)
		c.Leader()
		config := c.configs[1]
		config.PeerListener = c.listen(pipenet.NewAddress())
		if _, err := Start(config); err == nil {
			t.Error("a second process took the directory")
		}
		c.shutDown(2)
		c.shutDown(1)
		config.Dir = c.configs[2].Dir
		config.PeerListener = c.listen(config.PeerListen)
		if n, err := Start(config); err == nil {
			n.Close(context.Background())
			t.Error("node 1 took the directory of node 2")
		}
		c.Start(1, 2)
		do(t, c.Nodes[c.Leader()], "a")
	})
}

// ghost is a peer that shakes hands and confirms any lineup, and that is all.
type ghost struct {
	tr *transport.Transport

	mu      sync.Mutex
	hello   wire.Hello
	met     []wire.Hello
	verdict wire.HelloReply
}

func (g *ghost) Check(wire.Hello) wire.HelloReply {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.verdict
}

func (g *ghost) Met(h wire.Hello) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.met = append(g.met, h)
	g.hello.Lineup = h.Lineup
}

func (g *ghost) Receive(wire.Hello, []wire.Message)   {}
func (g *ghost) Lost(raft.NodeID)                     {}
func (g *ghost) Refused(raft.NodeID, wire.HelloReply) {}

// change changes what it says of itself, and shakes hands again.
func (g *ghost) change(to map[raft.NodeID]string, change func()) {
	g.tr.SetPeers(nil)
	g.mu.Lock()
	change()
	g.met = nil
	g.mu.Unlock()
	g.tr.SetPeers(to)
}

// newestCluster is the cluster that a peer said it had formed when it was met last.
func (g *ghost) newestCluster() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.met) == 0 {
		return ""
	}
	return g.met[len(g.met)-1].Cluster
}

func incarnation(id uint64) string { return strings.Repeat(string(rune('0'+id)), 32) }

// haunt starts node 1 of the cluster, and ghosts of all others.
func (c *cluster) haunt(formed map[uint64]string) map[uint64]*ghost {
	c.t.Helper()
	ghosts := c.startGhosts(formed)
	c.Start(1)
	return ghosts
}

// startGhosts starts a ghost for each node but node 1.
func (c *cluster) startGhosts(formed map[uint64]string) map[uint64]*ghost {
	c.t.Helper()
	ghosts := map[uint64]*ghost{}
	for id, config := range c.configs {
		if id == 1 {
			continue
		}
		g := &ghost{hello: wire.Hello{Node: id, Boot: 1, Incarnation: incarnation(id),
			Cluster: formed[id], Knows: api.ClusterVersion,
			Features: wire.FeatureConfirmed}}
		tr, err := transport.Start(transport.Config{
			Listener: transport.AdaptListener(config.PeerListener),
			Dial:     transport.AdaptDial(config.Dial),
			Hello: func() wire.Hello {
				g.mu.Lock()
				defer g.mu.Unlock()
				return g.hello
			},
		}, g)
		if err != nil {
			c.t.Fatal(err)
		}
		c.t.Cleanup(tr.Close)
		g.tr, ghosts[id] = tr, g
	}
	return ghosts
}

// Connections of before the cluster formed were not judged by it: they are made anew.
func TestFormedNodeShakesHandsAgain(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		ghosts := c.haunt(nil)
		to := map[raft.NodeID]string{1: c.configs[1].Cluster[1]}
		for _, g := range ghosts {
			g.tr.SetPeers(to)
		}
		n := c.Nodes[1]
		poll.Eventually(t, "the cluster forms", func() bool { return n.status().ClusterID != "" })
		for id, g := range ghosts {
			poll.Eventually(t, "each is met again", func() bool {
				return g.newestCluster() == n.status().ClusterID
			})
			poll.Eventually(t, "it is listened to", func() bool { return n.hears(id, incarnation(id)) })
		}
		// One of them was emptied between its handshake and the forming. Nothing that it says counts.
		ghosts[3].change(to, func() { ghosts[3].hello.Incarnation = incarnation(9) })
		n.Met(wire.Hello{Node: 3, To: 1, Boot: 2, Incarnation: incarnation(9),
			Knows: api.ClusterVersion})
		if n.hears(3, incarnation(9)) {
			t.Error("a handshake that was judged before the cluster formed is trusted")
		}
	})
}

// hears says whether a directory is listened to.
func (n *Node) hears(id uint64, incarnation string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.membership.Accepts(n.now(), &wire.Hello{Node: id, Incarnation: incarnation,
		Knows: api.ClusterVersion})
}

// TestFrozenVoters: whose connections stand, and who says nothing, does not answer.
func TestFrozenVoters(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		for _, g := range c.haunt(nil) {
			g.tr.SetPeers(map[raft.NodeID]string{1: c.configs[1].Cluster[1]})
		}
		n := c.Nodes[1]
		poll.Eventually(t, "both are connected, and neither answers", func() bool {
			s := n.status()
			return s.Reason == "no leader: this node reaches 1 of 3 voters, including itself, but a "+
				"quorum needs 2; nodes 2 and 3 are not responding" && s.Members[1].ContactMs != nil &&
				s.Members[2].ContactMs != nil
		})
	})
}

// A node does not form another cluster than the one that somebody it has met has formed.
func TestDividedStart(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		other := strings.Repeat("f", 32)
		ghosts := c.haunt(map[uint64]string{2: other}) // before node 1 meets any
		to := map[raft.NodeID]string{1: c.configs[1].Cluster[1]}
		for _, g := range ghosts {
			g.tr.SetPeers(to)
		}
		n := c.Nodes[1]
		poll.Eventually(t, "it says what is wrong", func() bool {
			return strings.HasPrefix(n.status().Reason, "node 2 formed cluster "+other)
		})
		if s := n.status(); s.Health != api.HealthBootstrapping || s.ClusterID != "" {
			t.Errorf("%+v", s)
		}
		// It is the cluster of these three.
		id := storage.Identity{}.Form([]storage.PeerIdentity{
			{Node: 1, Incarnation: n.status().Incarnation},
			{Node: 2, Incarnation: incarnation(2)}, {Node: 3, Incarnation: incarnation(3)},
		})
		ghosts[2].change(to, func() { ghosts[2].hello.Cluster = id.Cluster })
		poll.Eventually(t, "it joins", func() bool { return n.status().ClusterID == id.Cluster })
	})
}

// A refusal is forgotten when the peer takes this node after all.
func TestRefusalEnds(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 2)
		g := c.startGhosts(nil)[2]
		g.change(nil, func() {
			g.verdict = wire.HelloReply{Code: wire.HelloNotMember, Detail: "for now."}
		})
		c.Start(1)
		n := c.Nodes[1]
		poll.Eventually(t, "it is refused", func() bool {
			return strings.HasSuffix(n.status().Reason, "node 2 rejected this node: for now")
		})
		g.change(map[raft.NodeID]string{1: c.configs[1].Cluster[1]}, func() {
			g.verdict = wire.HelloReply{}
		})
		poll.Eventually(t, "it is not", func() bool {
			return !strings.Contains(n.status().Reason, "rejected")
		})
	})
}
