package membership

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// contact holds this node's information about one peer, from handshakes. None of it is replicated.
type contact struct {
	node      uint64
	hello     wire.Hello // the peer's hello in the last handshake that both sides accepted
	http      string     // the peer's HTTP address, if a later, refused handshake has given it
	heardMs   uint64     // when the peer's last message arrived
	trusted   bool       // the peer's hello is acceptable under this node's present identity
	connected bool       // the peer is trusted, and no connection has broken since its hello
	wiped     bool       // a later hello under this ID came from another, empty directory

	refusal string         // why the peer refuses this node or conflicts with it; "": no known cause
	code    wire.HelloCode // the code of the last refusal

	outdated string // why this node refuses the peer, if the peer does not support the floor

	successor successor // zero unless such a cluster answers in the peer's place
}

// contact returns the contact with a peer, which it creates if there is none.
func (m *Membership) contact(node uint64) *contact {
	at, known := slices.BinarySearchFunc(m.contacts, node, func(c *contact, node uint64) int {
		return cmp.Compare(c.node, node)
	})
	if !known {
		m.contacts = slices.Insert(m.contacts, at, &contact{node: node})
	}
	return m.contacts[at]
}

// findContact returns the first contact that matches, or nil.
func (m *Membership) findContact(matches func(*contact) bool) *contact {
	if at := slices.IndexFunc(m.contacts, matches); at >= 0 {
		return m.contacts[at]
	}
	return nil
}

// Met records a handshake that both sides have accepted, whichever side dialed.
func (m *Membership) Met(now uint64, h wire.Hello) {
	// This node's identity may have changed since it accepted the handshake.
	trusted := m.Check(now, h).Code == wire.HelloOK
	c := m.contact(h.Node)
	h = keepCorrection(h, c.hello)
	changed := !c.connected || c.hello.Peer != h.Peer
	if c.hello.Peer != "" && c.hello.Peer != h.Peer { // it has moved
		m.search.Forget(h.Node)
	}
	// An untrusted peer is hung up on below, and the node does not call Lost after a hang-up. So that
	// peer must not be marked as connected here.
	*c = contact{node: h.Node, hello: h, heardMs: now, connected: trusted, trusted: trusted}
	if !trusted { // the peer receives the reason in its next handshake
		m.effects.HangUp = append(m.effects.HangUp, raft.NodeID(h.Node))
		return
	}
	if changed {
		m.updateDials()
	}
	if m.bootstrap != nil {
		m.meetFounder(now, h)
	}
}

// Accepts reports whether a message of the peer with this hello may reach Raft, and if so records
// when it arrived.
func (m *Membership) Accepts(now uint64, h *wire.Hello) bool {
	c := m.contact(h.Node)
	if !c.trusted || c.hello.Incarnation != h.Incarnation {
		return false
	}
	c.heardMs = now
	return true
}

// Lost records that a connection with a peer has broken.
func (m *Membership) Lost(id raft.NodeID) { m.contact(uint64(id)).connected = false }

// Refused handles the verdict of a peer that has refused this node's handshake.
func (m *Membership) Refused(by raft.NodeID, r wire.HelloReply) {
	if m.onCallerRefused(uint64(by), r) {
		return
	}
	if m.hasStoredList() && m.bootstrap != nil && !m.onFounderRefused(uint64(by), r) {
		return
	}
	c := m.contact(uint64(by))
	if r.Hello.Node == c.node && r.Hello.Cluster == m.Hello().Cluster {
		c.http = r.Hello.HTTP
		if r.Code == wire.HelloQuarantined {
			m.onPeerQuarantined(c, r.Detail)
			return
		}
	}
	// Members refuse this node's handshakes while it has no cluster. Keep each member's HTTP address
	// for this node's status anyway, so that `drystone status` can query the members directly.
	if r.Hello.Node == c.node && m.Hello().Cluster == "" && !m.identity.Restored() {
		c.http = r.Hello.HTTP
	}
	if m.isFromOutsider(c.node, r.Code) {
		return
	}
	r = m.explainRefusal(r)
	m.recordRefusal(c, r)
	// A founder must also join after HelloRemoved. It gets that verdict if an earlier start of this
	// node had begun to join, because the leader has then dismissed the incarnation that the node
	// stored as a founder (incarnation.go).
	mustJoin := r.Code == wire.HelloVacant || r.Code == wire.HelloRemoved
	switch {
	case mustJoin && m.bootstrap != nil && m.saving == nil:
		m.log(health.Info, "the cluster expects this node to join; sending a join request")
		m.beginJoin(m.joinAddresses())
	case r.Code == wire.HelloRemoved:
		m.onRemoved(r.Detail) // trust a single peer, because it reports a committed removal
	}
}

func (m *Membership) onPeerQuarantined(c *contact, cause string) {
	if c.code != wire.HelloQuarantined {
		m.log(health.Warn, "a peer is quarantined, because "+cause, "peer", raft.NodeID(c.node))
	}
	c.refusal = ""
	c.code = wire.HelloQuarantined
}

// isFromOutsider reports whether a refusal can be ignored, because it comes from a peer that has
// left the cluster, or from whichever node is at the address of a vacant ID.
func (m *Membership) isFromOutsider(node uint64, code wire.HelloCode) bool {
	if m.inForce == nil {
		return false
	}
	return code == wire.HelloNotMember && !members.IsMember(m.applied.Members, node) ||
		code != wire.HelloRemoved && m.inForce.Roster.Vacant(node)
}

// recordRefusal keeps a refusal for the status, and logs it if it is new.
func (m *Membership) recordRefusal(c *contact, r wire.HelloReply) {
	text := fmt.Sprintf("node %d rejected this node: %s", c.node, strings.TrimSuffix(r.Detail, "."))
	level := health.Error
	switch r.Code {
	case wire.HelloNotNow:
		level = health.Info // the peer is joining or starting
	case wire.HelloVacant:
		level = health.Debug // this node is about to join, which has its own log line
	}
	if c.refusal != text {
		m.log(level, text)
	}
	c.refusal = text
	c.code = r.Code
}

// hangUpAll closes all connections, so that each peer needs a new handshake.
func (m *Membership) hangUpAll() {
	for _, c := range m.contacts {
		m.hangUp(c)
	}
	m.updateDials()
}

func (m *Membership) hangUp(c *contact) {
	c.connected = false
	c.trusted = false
	m.effects.HangUp = append(m.effects.HangUp, raft.NodeID(c.node))
}

// announcement returns the values that a peer has announced in its last handshake. For this node's
// own ID, it returns the values of its current hello.
func (m *Membership) announcement(node uint64) members.Contact {
	h, connected, isWiped := m.Hello(), true, false
	if node != m.identity.Node {
		c := m.contact(node)
		h, connected = c.hello, c.connected
		isWiped = c.wiped
	}
	return members.Contact{
		Node: node, Incarnation: h.Incarnation, Address: h.Peer, Name: h.Name,
		Connected: connected, TookPart: h.Cluster != "", HasRESP: h.RESP != "", IsWiped: isWiped,
	}
}

// peers returns the announcements of all nodes, for the rules of package members.
func (m *Membership) peers() members.Peers {
	p := members.Peers{Founders: m.identity.Peers}
	p.Contacts = make([]members.Contact, 0, 1+len(m.contacts))
	p.Contacts = append(p.Contacts, m.announcement(m.identity.Node))
	for _, c := range m.contacts {
		p.Contacts = append(p.Contacts, m.announcement(c.node))
	}
	return p
}
