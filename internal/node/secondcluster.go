package node

import (
	"net"
	"time"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// isExposed reports whether other machines may reach the node's peer port.
func (c *Config) isExposed() bool { return isRemote(c.PeerListen) || isRemote(c.AdvertisePeer) }

// isRemote reports whether an address is a host:port other than on loopback. Other addresses are
// those of a program's own network, such as the pipes of a test.
func isRemote(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && host != "localhost" && !net.ParseIP(host).IsLoopback()
}

// awaitLoneFounding waits until a lone founder has formed its cluster, or members of an earlier
// cluster have called it. So a program can use a new single node as soon as Load has returned.
func (n *Node) awaitLoneFounding() error {
	for {
		select {
		case <-time.After(bootstrapPollEvery):
		case <-n.opened:
			return nil
		case <-n.closing:
			return nil
		case <-n.done:
			return n.Err()
		}
		var isCalled bool
		n.withMembership(func(m *membership.Membership) { isCalled = m.LockedOut() })
		if isCalled {
			return nil
		}
	}
}

// mayServe reports whether the node may start Raft on its log. A node that has always been alone
// first waits for the answers of the other nodes in --cluster: see membership.Membership.AskListed.
// The result is false if one of them runs another cluster, or if the node is closed meanwhile.
func (n *Node) mayServe(log raft.Restored) bool {
	latest, err := members.Latest(log.Entries, log.Snapshot.Members)
	if err != nil {
		return true // member.restore reports the error
	}
	n.withMembership(func(m *membership.Membership) { m.AskListed(n.now(), latest) })
	for {
		var isAsking, isLockedOut bool
		n.withMembership(func(m *membership.Membership) {
			isAsking = m.IsAskingListed()
			isLockedOut = m.LockedOut()
		})
		if !isAsking {
			return !isLockedOut
		}
		select {
		case <-time.After(bootstrapPollEvery):
		case <-n.closing:
			return false
		}
	}
}

// misdirected reports to the membership a handshake that was meant for another node ID.
func (n *Node) misdirected(h wire.Hello) {
	n.withMembership(func(m *membership.Membership) { m.Misdirected(n.now(), h) })
}
