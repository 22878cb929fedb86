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

// inquiryTimeout is how long inquire waits for the node at an address to identify itself.
const inquiryTimeout = 2 * time.Second

// missed notifies the membership that a dial to the peer id has failed, so that it can search for
// the peer. answer is the hello of the node at address, or zero if no node has answered.
func (n *Node) missed(id raft.NodeID, address string, answer wire.Hello) {
	n.withMembership(func(m *membership.Membership) { m.Missed(id, address, answer) })
}

// calledFrom reports to the membership the address from which a peer has dialed this node. It does
// nothing if the program has its own Dial, which may give addresses another meaning.
func (n *Node) calledFrom(id raft.NodeID, address string) {
	if n.config.Dial == nil {
		n.withMembership(func(m *membership.Membership) { m.CalledFrom(id, address) })
	}
}

// reached notifies the membership of a successful dial, so that it can share the address with the
// other peers. It passes the remote IP address, because a host name may resolve differently on
// those peers. If the program has its own Dial, reached passes address unchanged, because only that
// Dial can interpret it.
func (n *Node) reached(id raft.NodeID, address string, remote net.Addr) {
	if n.config.Dial == nil {
		address = remote.String()
	}
	n.withMembership(func(m *membership.Membership) { m.Reached(id, address) })
}

// routes returns the addresses at which this node reaches its peers, encoded for wire.Hello.Routes.
func (n *Node) routes() (routes string) {
	n.withMembership(func(m *membership.Membership) { routes = m.Routes() })
	return routes
}

// inquire waits for q's delay, dials q's address to find out which node listens there, and reports
// the answer to the membership.
func (n *Node) inquire(q search.Inquiry) {
	select {
	case <-time.After(time.Duration(q.AfterMs) * time.Millisecond):
	case <-n.ending:
		return
	}
	timeout := inquiryTimeout
	if n.config.Dial != nil { // the program's Dial does its own name look-up, within the timeout
		timeout += transport.SlowLookUp
	}
	answer, _, _ := n.peers.Identify(q.Address, timeout)
	n.withMembership(func(m *membership.Membership) { m.Inquired(q.Address, answer) })
}
