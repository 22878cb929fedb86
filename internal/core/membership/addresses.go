package membership

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

// A node dials a member at its route, if a search has found one (search.go). Otherwise it uses the
// address that the member advertises, or else the one on record. A route lasts as long as the
// process, and never enters the log.

// location is where a peer is, apart from what it advertises.
type location struct {
	route       string // an address at which it has answered, or that the grant gave
	missedRoute bool   // the last dial has missed it at the route, so the next one goes elsewhere
	source      string // the host from which it has called last, with the port that it advertises
	reached     string // where the last dial has connected to it; "" after a miss
	told        string // where another member reaches it, while this node does not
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
