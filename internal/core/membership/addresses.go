package membership

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// A node dials a member at the address that the member advertises, or else at the one on record. If
// it misses the member there, it searches: it asks each hint who is there. The hints are the
// addresses of --cluster, and the one from which the member has called. That question says nothing
// about this node, so it has no effect on a stranger. An address at which a member answers becomes
// the route to it. A route lasts as long as the process, and never enters the log.

// searchBackoffMs is the time between two questions to one hint.
const searchBackoffMs = 250

// Inquiry is an order to ask a peer address who is there, after a delay.
type Inquiry struct {
	Address string
	AfterMs uint64
}

// location is where a peer is, apart from what it advertises.
type location struct {
	route       string // an address at which it has answered, or that the grant gave
	missedRoute bool   // the last dial has missed it at the route, so the next one goes elsewhere
	source      string // the host from which it has called last, with the port that it advertises
	awaits      string // a hint whose answer comes before any dial: see preferListed
}

// locate returns the address at which to dial a node, or "" if it is not to be dialed.
func (m *Membership) locate(node uint64) string {
	c, config := m.contact(node), m.configuration()
	held, _ := config.Roster.Holder(node)
	recorded := m.recordedAddress(held)
	route, advertised := c.route, c.hello.Peer
	if c.missedRoute {
		route = ""
	}
	if config.Superseded(node, c.hello.Incarnation) {
		advertised = ""
	}
	switch {
	case m.bootstrap != nil:
		return m.config.Cluster[node]
	case c.awaits != "":
		return ""

	// A leader must reach a learner that it has just admitted, so the configuration in force counts.
	case m.inForce != nil && members.IsMember(m.inForce.Members, node):
		return cmp.Or(route, advertised, recorded)

	// A peer may ask for a vote before this node's log lists it.
	case c.connected:
		return cmp.Or(route, advertised)

	// The dial wakes a waiting node, which may have taken the place of the former holder.
	case config.Roster.Vacant(node):
		vacancy := config.Roster.Newest(node)
		return cmp.Or(route, vacancy.Peer, held.Peer, m.config.Cluster[node], recorded)
	}
	return c.route // a new member dials the addresses of its grant until its log lists the members
}

// configuration returns the latest configuration that this node knows.
func (m *Membership) configuration() *members.Configuration { return cmp.Or(m.inForce, m.applied) }

func (m *Membership) recordedAddress(e members.Entry) string {
	peers := members.Peers{Founders: m.identity.Peers}
	return peers.Recorded(e)
}

// appendPeers appends the addresses that are new, and are not this node's own.
func (m *Membership) appendPeers(list []string, addresses ...string) []string {
	for _, a := range addresses {
		isOwn := a == m.config.Hello.Peer || a == m.config.Cluster[m.identity.Node]
		if a != "" && !isOwn && len(list) < maxAddresses && !slices.Contains(list, a) {
			list = append(list, a)
		}
	}
	return list
}

// givenAddresses returns the addresses of --join, --cluster and Node.Bootstrap.
func (m *Membership) givenAddresses() []string {
	all := slices.Clone(m.config.Join)
	for _, node := range m.listed() {
		all = append(all, m.config.Cluster[node])
	}
	return slices.Concat(all, m.config.Hints, m.config.Discovered)
}

// updateDials sets the peers to which the node keeps connections.
func (m *Membership) updateDials() {
	m.effects.Dial = make(map[raft.NodeID]string)
	if m.joining != nil || m.startup != nil || m.left {
		return
	}
	nodes := m.listed()
	for _, c := range m.contacts {
		nodes = append(nodes, c.node)
	}
	for _, e := range m.configuration().Roster {
		nodes = append(nodes, e.Node)
	}
	for _, node := range nodes {
		if node == m.identity.Node {
			continue
		}
		if address := m.locate(node); address != "" {
			m.effects.Dial[raft.NodeID(node)] = address
		}
	}
}

// preferListed asks the addresses that --cluster gives for the other founders, where these differ
// from the recorded ones, before it dials those founders. An operator may have built tunnels
// between them.
func (m *Membership) preferListed() {
	for _, founder := range m.identity.Peers {
		listed := m.config.Cluster[founder.Node]
		if founder.Node != m.identity.Node && listed != "" && listed != founder.Peer {
			m.contact(founder.Node).awaits = listed
			m.inquire(listed)
		}
	}
}

// CalledFrom takes the address at which a peer that has just dialed this node may be listening.
func (m *Membership) CalledFrom(id raft.NodeID, address string) {
	m.contact(uint64(id)).source = address
}

// Missed takes the news that a dial has not led to a connection, and begins a search for the peer.
// answer is the hello of the node at that address, or zero if none has answered.
func (m *Membership) Missed(id raft.NodeID, address string, answer wire.Hello) {
	c := m.contact(uint64(id))
	// A repaired directory names the cluster too while it asks to join, and another machine may have
	// taken its ID. So only the holder in the roster is known to be where it should be.
	held, _ := m.configuration().Roster.Holder(c.node)
	if !m.isMember() || m.belongs(answer) && answer.Incarnation == held.Incarnation {
		return
	}
	c.missedRoute = address == c.route
	if c.missedRoute && answer.Incarnation != "" { // a stranger has that address now
		c.route = ""
	}
	if c.route != "" || c.missedRoute {
		m.updateDials()
	}
	for _, hint := range append(m.givenAddresses(), c.source) {
		if hint != address && hint != c.route && !m.isAccountedFor(hint, c) {
			m.inquire(hint)
		}
	}
}

// isMember reports whether this node belongs to a cluster, and keeps connections with its peers.
func (m *Membership) isMember() bool {
	return m.identity.Cluster != "" && m.startup == nil && !m.left
}

// belongs reports whether a hello is that of another member of this cluster. An incarnation that
// the roster lacks was admitted after the end of this node's log.
func (m *Membership) belongs(h wire.Hello) bool {
	return h.Cluster == m.identity.Cluster && h.Node != 0 && h.Node != m.identity.Node &&
		!m.configuration().Superseded(h.Node, h.Incarnation) &&
		!m.applied.Dismissed(h.Node, h.Incarnation)
}

// isAccountedFor reports whether an address is this node's, or that of a connected peer other than
// the one that is sought.
func (m *Membership) isAccountedFor(address string, sought *contact) bool {
	return address == m.config.Hello.Peer || slices.ContainsFunc(m.contacts, func(c *contact) bool {
		return c != sought && c.connected && (address == c.hello.Peer || address == c.route)
	})
}

// inquire asks an address who is there, unless an earlier question to it is still open.
func (m *Membership) inquire(address string) {
	isOpen, wasAsked := m.inquiries[address]
	if address == "" || isOpen {
		return
	}
	inquiry := Inquiry{Address: address}
	if wasAsked {
		inquiry.AfterMs = searchBackoffMs
	}
	if len(m.inquiries) > 2*maxAddresses { // peers may call from ever new addresses
		maps.DeleteFunc(m.inquiries, func(_ string, isOpen bool) bool { return !isOpen })
	}
	m.inquiries[address] = true
	m.effects.Inquire = append(m.effects.Inquire, inquiry)
}

// Inquired takes the answer to an Inquiry: the hello of the node there, or zero if none has
// answered.
func (m *Membership) Inquired(address string, answer wire.Hello) {
	m.inquiries[address] = false
	m.onProposalAnswered(address, answer)
	m.onFounderAnswered(answer)
	changed := false
	for _, c := range m.contacts {
		if c.awaits == address {
			c.awaits = ""
			changed = true
		}
	}
	if m.isMember() && m.belongs(answer) {
		c := m.contact(answer.Node)
		if c.route != address && address != m.locate(c.node) {
			m.log(health.Info, "found a member at another address than the one on record",
				"peer", answer.Node, "address", address)
		}
		c.route = address
		c.missedRoute = false
		changed = true
	}
	if changed {
		m.updateDials()
	}
	m.noteOtherCluster(address, answer)
}

// noteOtherCluster keeps a cause for the status if a missing member's ID answers at its address of
// --cluster, but for another cluster. This node may have been started with the wrong directory.
func (m *Membership) noteOtherCluster(address string, answer wire.Hello) {
	own := m.identity.Cluster
	if !m.isMember() || answer.Cluster == own || m.config.Cluster[answer.Node] != address ||
		!members.Valid(answer.Cluster, "") || answer.Cluster == "" {
		return
	}
	if c := m.contact(answer.Node); !c.connected {
		c.refusal = fmt.Sprintf("node %d at %s belongs to cluster %s, but this node's data directory "+
			"belongs to cluster %s", c.node, address, answer.Cluster, own)
	}
}
