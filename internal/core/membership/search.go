package membership

import (
	"encoding/json"
	"fmt"
	"maps"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// If a dial misses a member, the node searches: it asks each hint who is there. That question says
// nothing about this node, so it has no effect on a stranger. An address at which the member
// answers becomes the route to it. The hints are
//
//   - all addresses of --cluster, whoever advertises them;
//   - the address from which the member has called;
//   - the addresses of the peers that this node reaches, because their answers say where they reach
//     the member. That address is then a hint too.

const (
	searchBackoffMs = 250     // between two questions to one hint
	maxRoutesBytes  = 4 << 10 // of wire.Hello.Routes: half of wire.MaxHelloBytes
)

// Inquiry is an order to ask a peer address who is there, after a delay.
type Inquiry struct {
	Address string
	AfterMs uint64
}

// hints has the addresses that were asked who is there.
type hints map[string]hint

type hint struct {
	isOpen      bool   // a question has no answer yet
	wasAnswered bool   // a question has ended, with or without a hello
	member      uint64 // the member that has answered last, which may be this node; 0: none did
}

// CalledFrom takes the address at which a peer that has just dialed this node may be listening.
func (m *Membership) CalledFrom(id raft.NodeID, address string) {
	m.contact(uint64(id)).source = address
}

// Reached takes the address at which a dial has connected to a peer.
func (m *Membership) Reached(id raft.NodeID, address string) {
	c := m.contact(uint64(id))
	c.reached = address
	c.told = ""
}

func (c *contact) isReached() bool { return c.connected && c.reached != "" }

// Routes returns wire.Hello.Routes for the answer to an inquiry.
func (m *Membership) Routes() string {
	if !m.isMember() || m.config.Hello.Knows < api.RoutesSince {
		return ""
	}
	const overheadBytes = 28 // of an ID and its punctuation
	routes, bytes := map[uint64]string{}, 0
	for _, c := range m.contacts {
		if c.isReached() && bytes+len(c.reached)+overheadBytes <= maxRoutesBytes {
			routes[c.node] = c.reached
			bytes += len(c.reached) + overheadBytes
		}
	}
	encoded, _ := json.Marshal(routes) // cannot fail for this type
	return string(encoded)
}

// Missed takes the news that a dial has not led to a connection, and begins a search for the peer.
// answer is the hello of the node at that address, or zero if none has answered.
func (m *Membership) Missed(id raft.NodeID, address string, answer wire.Hello) {
	c := m.contact(uint64(id))
	c.reached = ""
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
	for _, hint := range m.hintsFor(c) {
		if hint != address && hint != c.route {
			m.inquire(hint)
		}
	}
}

func (m *Membership) hintsFor(sought *contact) []string {
	all := append(m.givenAddresses(), sought.source, sought.told)
	for _, c := range m.contacts {
		if c.isReached() {
			all = append(all, c.reached)
		}
	}
	return all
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

// inquire asks an address who is there, unless an earlier question to it is still open.
func (m *Membership) inquire(address string) {
	h := m.hints[address]
	if address == "" || h.isOpen {
		return
	}
	if len(m.hints) > 2*maxAddresses { // peers may call from ever new addresses
		maps.DeleteFunc(m.hints, func(_ string, h hint) bool { return !h.isOpen && h.member == 0 })
	}
	m.effects.Inquire = append(m.effects.Inquire, Inquiry{Address: address, AfterMs: m.backoffMs(h)})
	h.isOpen = true
	m.hints[address] = h
}

// backoffMs returns the delay of the next question to a hint. The members that have been found are
// asked less often the more there are, so that a search costs as little in a large cluster.
func (m *Membership) backoffMs(h hint) uint64 {
	switch {
	case !h.wasAnswered:
		return 0
	case h.member != 0 && (h.member == m.identity.Node || m.contact(h.member).isReached()):
		return searchBackoffMs * uint64(len(m.contacts))
	}
	return searchBackoffMs
}

// Inquired takes the answer to an Inquiry: the hello of the node there, or zero if none has
// answered.
func (m *Membership) Inquired(address string, answer wire.Hello) {
	h := hint{wasAnswered: true}
	isPeer := m.isMember() && m.belongs(answer)
	if isPeer || m.isOwnHello(answer) {
		h.member = answer.Node
	}
	m.hints[address] = h
	m.onProposalAnswered(address, answer)
	m.onFounderAnswered(answer)
	changed := false
	for _, c := range m.contacts {
		if c.awaits == address {
			c.awaits = ""
			changed = true
		}
	}
	if isPeer && !m.contact(answer.Node).isReached() {
		m.setRoute(m.contact(answer.Node), address)
		changed = true
	}
	if changed {
		m.updateDials()
	}
	if isPeer {
		m.takeRoutes(answer.Routes)
	}
	m.correctOwnAddress(address)
	m.noteOtherCluster(address, answer)
}

func (m *Membership) setRoute(c *contact, address string) {
	held, _ := m.configuration().Roster.Holder(c.node)
	recorded := m.recordedAddress(held)
	isElsewhere := recorded != "" && address != recorded
	if isElsewhere && c.route != address && address != m.locate(c.node) {
		m.log(health.Info, "found a member at another address than the one on record",
			"peer", c.node, "address", address)
	}
	c.route = address
	c.missedRoute = false
}

// takeRoutes notes where a peer reaches the members that this node does not. Such an address is
// asked only after another miss, because it may be a tunnel of that peer's own.
func (m *Membership) takeRoutes(encoded string) {
	var routes map[uint64]string
	if json.Unmarshal([]byte(encoded), &routes) != nil {
		return // up to release 0.7, the field is empty
	}
	for _, c := range m.contacts {
		if address := routes[c.node]; address != "" && !c.isReached() && members.Valid("", address) {
			c.told = address
		}
	}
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
