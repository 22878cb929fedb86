package membership

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/search"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// locate returns the address at which to dial a node, or "" if it is not to be dialed. It prefers
// the address that a search has found, then the address that the node advertises, and then the
// recorded address.
func (m *Membership) locate(node uint64, found search.Route) string {
	c, config := m.contact(node), m.configuration()
	held, _ := config.Roster.Holder(node)
	recorded := m.recordedAddress(held)
	route, advertised := found.Address, c.hello.Peer
	if found.WasMissed {
		route = ""
	}
	if config.Superseded(node, c.hello.Incarnation) {
		advertised = ""
	}
	switch {
	case m.bootstrap != nil:
		return m.config.Cluster[node]
	case found.Awaited != "":
		return ""

	// Use the configuration in force, and not the applied one, because a leader must reach a learner
	// that it has just admitted.
	case m.inForce != nil && members.IsMember(m.inForce.Members, node):
		return cmp.Or(route, advertised, recorded)

	// A peer may ask for a vote before this node's log lists it.
	case c.connected:
		return cmp.Or(route, advertised)

	// Dial a vacant ID too, because a node that waits to be added sends its join request only once a
	// member dials it. That node may be at the address of the ID's former holder.
	case config.Roster.Vacant(node):
		vacancy := config.Roster.Newest(node)
		return cmp.Or(route, vacancy.Peer, held.Peer, m.config.Cluster[node], recorded)
	}
	// Until its log lists the members, a new member dials the addresses from the answer to its join
	// request.
	return found.Address
}

// configuration returns the latest configuration that this node knows.
func (m *Membership) configuration() *members.Configuration { return cmp.Or(m.inForce, m.applied) }

func (m *Membership) recordedAddress(e members.Entry) string {
	peers := members.Peers{Founders: m.identity.Peers}
	return peers.Recorded(e)
}

// appendPeers appends to list each address that it does not have yet and that is not this node's
// own, up to a length of maxAddresses.
func (m *Membership) appendPeers(list []string, addresses ...string) []string {
	for _, a := range addresses {
		isOwn := a == m.config.Hello.Peer || a == m.config.Cluster[m.identity.Node]
		if a != "" && !isOwn && len(list) < maxAddresses && !slices.Contains(list, a) {
			list = append(list, a)
		}
	}
	return list
}

// isDialFrom reports whether h is a valid hello that comes from a node of the given cluster and is
// addressed to this node.
func (m *Membership) isDialFrom(cluster string, h wire.Hello) bool {
	return h.Cluster == cluster && h.To == m.identity.Node && members.Valid(h.Incarnation, h.Peer)
}

// addDialer adds the address of a peer that has dialed this node to list. h is the peer's hello.
// This node tries the addresses of list in order, and next is its current position. The new address
// is inserted right after that position, because the other addresses may be out of date.
//
// If the same peer has dialed before from another address, the new address replaces the old one. So
// no peer can fill the list, not even a removed member, which this node cannot tell from a current
// one.
func (m *Membership) addDialer(list []string, next int, h wire.Hello) []string {
	if len(m.appendPeers(slices.Clip(list), h.Peer)) == len(list) {
		return list
	}
	former, hasDialed := m.dialers[h.Incarnation]
	m.dialers[h.Incarnation] = h.Peer
	if at := slices.Index(list, former); hasDialed && at >= 0 {
		list[at] = h.Peer
		return list
	}
	return slices.Insert(list, min(next+1, len(list)), h.Peer)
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
		if address := m.locate(node, m.search.Route(node)); address != "" {
			m.effects.Dial[raft.NodeID(node)] = address
		}
	}
}

// preferListed probes the --cluster address of each other founder, if it differs from the recorded
// address. The node waits for that probe before it dials the founder. The addresses may differ
// because an operator has set up tunnels between the founders.
func (m *Membership) preferListed() {
	for _, founder := range m.identity.Peers {
		listed := m.config.Cluster[founder.Node]
		if founder.Node != m.identity.Node && listed != "" && listed != founder.Peer {
			inquiries := m.search.Prefer(m.contact(founder.Node).node, listed, m.searchFacts())
			m.effects.Inquire = append(m.effects.Inquire, inquiries...)
		}
	}
}
