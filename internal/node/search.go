package node

import (
	"net"
	"time"

	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/search"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/node/transport"
	"github.com/drystone-store/drystone/raft"
)

// inquiryTimeout is how long a node waits for a hint to say who is there.
const inquiryTimeout = 2 * time.Second

// missed takes a dial that has failed, so that the membership searches for the peer.
func (n *Node) missed(id raft.NodeID, address string, answer wire.Hello) {
	n.withMembership(func(m *membership.Membership) { m.Missed(id, address, answer) })
}

// calledFrom takes a peer's source address. A program's own Dial may give addresses another
// meaning.
func (n *Node) calledFrom(id raft.NodeID, address string) {
	if n.config.Dial == nil {
		n.withMembership(func(m *membership.Membership) { m.CalledFrom(id, address) })
	}
}

// reached takes a dial that has succeeded. Peers are told the IP address, because a name may
// resolve differently for them. Only a program's own Dial knows what its addresses mean.
func (n *Node) reached(id raft.NodeID, address string, remote net.Addr) {
	if n.config.Dial == nil {
		address = remote.String()
	}
	n.withMembership(func(m *membership.Membership) { m.Reached(id, address) })
}

// routes returns where this node reaches its peers.
func (n *Node) routes() (routes string) {
	n.withMembership(func(m *membership.Membership) { routes = m.Routes() })
	return routes
}

// inquire asks a hint who is there, after the inquiry's delay.
func (n *Node) inquire(q search.Inquiry) {
	select {
	case <-time.After(time.Duration(q.AfterMs) * time.Millisecond):
	case <-n.ending:
		return
	}
	timeout := inquiryTimeout
	if n.config.Dial != nil { // its look-up cannot be timed apart
		timeout += transport.SlowLookUp
	}
	answer, _, _ := n.peers.Identify(q.Address, timeout)
	n.withMembership(func(m *membership.Membership) { m.Inquired(q.Address, answer) })
}
