package membership

import (
	"cmp"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

// updateDials sets the peers to which the node keeps connections. These are the members in force,
// since a leader must reach a learner that it has just admitted. They are also all connected peers,
// since one may ask for a vote before this node's log lists it. A vacant ID is dialed too, to wake
// a waiting node.
func (m *Membership) updateDials() {
	m.effects.Dial = make(map[raft.NodeID]string)
	if m.joining != nil || m.startup != nil || m.left {
		return
	}
	var nodes []uint64
	for _, c := range m.contacts {
		nodes = append(nodes, c.node)
	}
	if m.inForce != nil {
		for _, e := range m.inForce.Roster {
			nodes = append(nodes, e.Node)
		}
	}
	for _, node := range nodes {
		if address := m.locate(node); address != "" && node != m.identity.Node {
			m.effects.Dial[raft.NodeID(node)] = address
		}
	}
}

// locate returns the address at which to dial a node, or "" if it is not to be dialed.
func (m *Membership) locate(node uint64) string {
	c := m.contact(node)
	if m.inForce == nil {
		return c.given
	}
	peers := members.Peers{Founders: m.identity.Peers}
	roster := m.inForce.Roster
	held, _ := roster.Holder(node)
	recorded, advertised := peers.Recorded(held), c.hello.Peer
	if !members.IsMember(m.inForce.Members, node) {
		switch {
		case c.connected && advertised != "":
			return advertised
		case roster.Vacant(node):
			return cmp.Or(roster.Newest(node).Peer, held.Peer, m.config.Cluster[node], recorded)
		}
		return ""
	}
	if m.inForce.Superseded(node, c.hello.Incarnation) {
		advertised = ""
	}
	_, listed := roster.Find(node, c.hello.Incarnation)
	hasMoved := recorded != "" && advertised != recorded
	if held.Peer != "" || c.connected && !listed || hasMoved {
		return cmp.Or(advertised, held.Peer, c.given, recorded)
	}
	// An operator may have built links of their own between the founders.
	return cmp.Or(c.given, advertised, recorded)
}
