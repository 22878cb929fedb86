package membership

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/search"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// locate returns the address at which to dial a node, or "" if it is not to be dialed. That is the
// route that a search has found, or else the address that the node advertises, or else the one on
// record.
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
	// A new member dials the addresses of its grant until its log lists the members.
	return found.Address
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

// isDialFrom reports whether a node of a cluster has sent a valid hello that is meant for this one.
func (m *Membership) isDialFrom(cluster string, h wire.Hello) bool {
	return h.Cluster == cluster && h.To == m.identity.Node && members.Valid(h.Incarnation, h.Peer)
}

// addDialer adds a dialer's address to a list that this node asks in turn, and in which it has
// reached the position next. The new address follows that position, because the others may be out
// of date.
//
// A dialer that has moved again replaces its own earlier address. So a removed member, which this
// node cannot tell from a current one, takes one place in the list, and displaces no other address.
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

// preferListed asks the addresses that --cluster gives for the other founders, where these differ
// from the recorded ones, before it dials those founders. An operator may have built tunnels
// between them.
func (m *Membership) preferListed() {
	for _, founder := range m.identity.Peers {
		listed := m.config.Cluster[founder.Node]
		if founder.Node != m.identity.Node && listed != "" && listed != founder.Peer {
			inquiries := m.search.Prefer(m.contact(founder.Node).node, listed, m.searchFacts())
			m.effects.Inquire = append(m.effects.Inquire, inquiries...)
		}
	}
}
