package node

import (
	"net"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/raft"
)

// move has a node start at another address next time. Nobody's --cluster names that.
func (c *cluster) move(id uint64) {
	c.t.Helper()
	address := "127.0.0.1:0"
	if c.network != nil {
		address = pipenet.NewAddress()
	}
	config := c.configs[id]
	config.PeerListener = c.listen(address)
	c.configs[id] = config
}

// connected waits until every node reaches every other, and says that all is well.
func (c *cluster) connected() {
	c.t.Helper()
	for id, n := range c.Nodes {
		poll.Eventually(c.t, "every node is connected to all others", func() bool {
			s := n.status()
			if s.Health != api.HealthOK {
				return false
			}
			for _, p := range n.peers.Stats().Peers {
				if !p.Inbound || !p.Outbound {
					return false
				}
			}
			return len(n.peers.Stats().Peers) == len(c.Nodes)-1
		})
		if s := n.status(); len(s.Members) != len(c.Nodes) {
			c.t.Errorf("node %d: %+v", id, s)
		}
	}
}

// moveFollower has a follower start again at another address, and returns when all have found it.
func (c *cluster) moveFollower() uint64 {
	id := c.Follower()
	c.shutDown(id)
	c.move(id)
	c.Start(id)
	c.Leader()
	c.connected()
	return id
}

// TestMovedNodes: nodes that start again at other addresses are found there by everybody, also
// after all have started again.
func TestMovedNodes(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.Start(1, 2, 3)
		for range 2 {
			do(t, c.Nodes[c.moveFollower()], "moved")
		}
		for id := uint64(1); id <= 3; id++ {
			c.shutDown(id)
		}
		c.Start(1, 2, 3)
		c.Leader()
		c.connected()
		do(t, c.Nodes[1], "together")
	})
}

// TestMovedTogether: all nodes move at a time, and --cluster says where to, while the log still
// tells where they were.
func TestMovedTogether(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.Start(1, 2, 3)
		id := c.moveFollower()
		poll.Eventually(t, "the log tells it", func() bool {
			s := c.Nodes[id].member.seen.Load().status
			held, _ := members.RosterOf(s.Members).Holder(id)
			return held.Peer == c.configs[id].PeerListen && s.MembersIndex <= s.Applied
		})
		addresses := map[uint64]string{}
		for id := uint64(1); id <= 3; id++ {
			c.shutDown(id)
			c.move(id)
			addresses[id] = c.configs[id].PeerListener.Addr().String()
		}
		for id, config := range c.configs {
			config.Cluster = addresses
			c.configs[id] = config
		}
		c.Start(1, 2, 3)
		c.Leader()
		c.connected()
		do(t, c.Nodes[1], "together")
	})
}

// All nodes move, and each gets the new addresses only as hints, without IDs.
func TestMovedTogetherWithHints(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.Start(1, 2, 3)
		do(t, c.Nodes[c.Leader()], "before")
		var hints []string
		for id := uint64(1); id <= 3; id++ {
			c.shutDown(id)
			c.move(id)
			hints = append(hints, c.configs[id].PeerListener.Addr().String())
		}
		for id, config := range c.configs {
			config.Cluster = nil
			config.Hints = hints
			c.configs[id] = config
		}
		c.Start(1, 2, 3)
		c.connected()
		do(t, c.Nodes[1], "together")
	})
}

// A node advertises a host at which it does not listen, as with a stale DNS entry. Its peers find
// it at the host from which it calls, and the log keeps the advertised address.
//
// The test needs TCP, because only a socket has the address of the calling host.
func TestMovedBehindAStaleName(t *testing.T) {
	t.Parallel()
	c := newTCPCluster(t, 3)
	c.Start(1, 2, 3)
	id := c.Follower()
	c.shutDown(id)
	c.move(id)
	config := c.configs[id]
	_, port, _ := net.SplitHostPort(config.PeerListener.Addr().String())
	config.AdvertisePeer = net.JoinHostPort("127.0.0.2", port)
	c.configs[id] = config
	c.Start(id)
	c.connected()
	do(t, c.Nodes[id], "found")
	poll.Eventually(t, "the log has the advertised address", func() bool {
		held, _ := members.RosterOf(c.Nodes[id].member.seen.Load().status.Members).Holder(id)
		return held.Peer == config.AdvertisePeer
	})
}

// All nodes move, and each assumes that another node's entry of the list is its own.
func TestMovedInAnyOrder(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.Start(1, 2, 3)
		do(t, c.Nodes[c.Leader()], "before")
		var entries []string
		for id := uint64(1); id <= 3; id++ {
			c.shutDown(id)
			c.move(id)
			entries = append(entries, c.configs[id].PeerListener.Addr().String())
		}
		for id, config := range c.configs {
			config.Cluster = nil
			config.Hints = entries
			config.AdvertisePeer = entries[id%3]
			config.AddressSource = membership.AddressGuessed
			c.configs[id] = config
		}
		c.Start(1, 2, 3)
		c.connected()
		poll.Eventually(t, "the log has the entry at which each node answers", func() bool {
			var recorded []string
			for _, e := range members.RosterOf(c.Nodes[1].member.seen.Load().status.Members) {
				recorded = append(recorded, e.Peer)
			}
			return slices.Equal(recorded, entries)
		})
	})
}

// Two followers move, and keep advertising addresses that no longer lead to them. Only the leader
// learns where they are, as it would from their calls over TCP.
func TestMovedFindEachOtherThroughAThird(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.Start(1, 2, 3)
		leader := c.Leader()
		for id := uint64(1); id <= 3; id++ {
			if id == leader {
				continue
			}
			c.shutDown(id)
			c.move(id)
			config := c.configs[id]
			config.AdvertisePeer = config.Cluster[id]
			c.configs[id] = config
			c.Nodes[leader].withMembership(func(m *membership.Membership) {
				m.CalledFrom(raft.NodeID(id), config.PeerListener.Addr().String())
			})
			c.Start(id)
			c.Leader()
		}
		c.connected()
	})
}
