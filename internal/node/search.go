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

// missed reports a failed dial to the membership, which then searches for the peer.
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

// reached reports a successful dial to the membership, which passes the address on to the peers. It
// reports the remote IP address, because a name may resolve differently for them. If the program
// has its own Dial, it reports address unchanged, because only that Dial can interpret it.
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
	if n.config.Dial != nil { // the timeout must also cover that Dial's own name look-up
		timeout += transport.SlowLookUp
	}
	answer, _, _ := n.peers.Identify(q.Address, timeout)
	n.withMembership(func(m *membership.Membership) { m.Inquired(q.Address, answer) })
}
