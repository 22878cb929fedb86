package host

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// contact is what handshakes told of a peer: hints, never facts of the replicated state.
type contact struct {
	node      uint64
	given     string     // where people said it is or, if nobody did, where it said itself
	hello     wire.Hello // of the last handshake that both sides accepted
	http      string     // its HTTP address, from a refused handshake since then
	heardMs   uint64     // when it said anything last
	connected bool
	wiped     bool           // it has come with an empty directory since that handshake
	trusted   bool           // its last handshake stands before the identity of now
	refusal   string         // why it does not take this node; "": it does, as far as is known
	code      wire.HelloCode // of the refusal
}

// contact finds what is known of a peer. The list is ascending.
func (m *Membership) contact(node uint64) *contact {
	at, known := slices.BinarySearchFunc(m.contacts, node, func(c *contact, node uint64) int {
		return cmp.Compare(c.node, node)
	})
	if !known {
		m.contacts = slices.Insert(m.contacts, at, &contact{node: node})
	}
	return m.contacts[at]
}

// Check decides whether a peer may talk to this node, before a term or message of it is looked at.
func (m *Membership) Check(h wire.Hello) wire.HelloReply {
	if m.startup != nil {
		return m.turnAway(h)
	}
	if verdict := m.checkOrigin(h); verdict.Code != wire.HelloOK {
		return verdict
	}
	m.onDialed(h)
	verdict := m.adviseWiped(h, m.self.Check(h))
	switch {
	case verdict.Code != wire.HelloOK || h.Cluster != "":
		return verdict
	case m.first == nil:
		return m.checkLateFounder(h)
	case !m.hasPledged():
		return m.pledge()
	}
	return verdict
}

// Met is told of every handshake that both sides accepted, whoever dialled.
func (m *Membership) Met(now uint64, h wire.Hello) {
	// This node's identity may have changed since the handshake was judged.
	trusted := m.Check(h).Code == wire.HelloOK
	c := m.contact(h.Node)
	news := !c.connected || c.hello.Peer != h.Peer
	// No call of Lost follows a hang-up, so a peer that is not trusted must not count as connected.
	*c = contact{
		node: h.Node, given: c.given, hello: h, heardMs: now, connected: trusted, trusted: trusted,
	}
	if !trusted { // when it comes again it is told why
		m.out.HangUp = append(m.out.HangUp, raft.NodeID(h.Node))
		return
	}
	if m.config.Cluster[h.Node] == "" {
		c.given = h.Peer
	}
	if news {
		m.dial()
	}
	if m.first != nil && m.next == nil {
		// Check has refused a peer that does not belong to the first start.
		_, _ = m.first.Meet(storage.PeerIdentity{Node: h.Node, Incarnation: h.Incarnation, Peer: h.Peer})
		m.form()
	}
}

// Accepts notes that the peer with this hello spoke, and says whether this node listens to it.
func (m *Membership) Accepts(now uint64, h *wire.Hello) bool {
	c := m.contact(h.Node)
	if !c.trusted || c.hello.Incarnation != h.Incarnation {
		return false
	}
	c.heardMs = now
	return true
}

// Lost is told when an established connection broke.
func (m *Membership) Lost(id raft.NodeID) { m.contact(uint64(id)).connected = false }

// Refused is told when a peer does not take this node.
func (m *Membership) Refused(by raft.NodeID, r wire.HelloReply) {
	if c := m.contact(uint64(by)); r.Hello.Node == c.node && r.Hello.Cluster == m.Hello().Cluster {
		c.http = r.Hello.HTTP
		if r.Code == wire.HelloQuarantined {
			if c.code != r.Code {
				m.note(Warn, "a peer is quarantined, because "+r.Detail, "peer", by)
			}
			c.refusal, c.code = "", r.Code
			return
		}
	}
	if r.Code == wire.HelloNotMember && m.self.InForce != nil &&
		!members.IsMember(m.self.Applied.Members, uint64(by)) {
		return // it left the cluster, not this node
	}
	if r.Code != wire.HelloRemoved && m.self.InForce != nil &&
		m.self.InForce.Roster.Vacant(uint64(by)) {
		return // any node may be at the address of a vacant ID
	}
	r = m.explainRefusal(r)
	text := fmt.Sprintf("node %d rejected this node: %s", by, strings.TrimSuffix(r.Detail, "."))
	c := m.contact(uint64(by))
	if c.refusal != text {
		level := Error
		switch r.Code {
		case wire.HelloNotNow:
			level = Info // it joins, or starts
		case wire.HelloVacant:
			level = Debug // this node is about to ask, and says so
		}
		m.note(level, text)
	}
	c.refusal, c.code = text, r.Code
	// A founder's pledged incarnation is removed when an earlier start has begun to take it over.
	mustJoin := r.Code == wire.HelloVacant || r.Code == wire.HelloRemoved
	if mustJoin && m.first != nil && m.next == nil {
		m.note(Info, "the cluster expects this node to join; sending a join request")
		m.askToJoin()
	} else if r.Code == wire.HelloRemoved {
		m.remove(r.Detail) // one peer is enough: it speaks of a committed entry
	}
}

// dial says whom to keep connections to: the members in force, since a leader must reach those that
// it has just let in, and all who are listened to, since they must be answered. One of them may ask
// for a vote before this node's log names it. A vacant ID is dialed too, to wake a waiting node.
func (m *Membership) dial() {
	where := make(map[raft.NodeID]string)
	m.out.Dial = where
	if m.joining != nil || m.startup != nil || m.left {
		return
	}
	inForce := m.self.InForce
	for _, c := range m.contacts {
		switch {
		case inForce == nil:
			where[raft.NodeID(c.node)] = c.given
		case c.trusted && c.connected:
			where[raft.NodeID(c.node)] = c.hello.Peer
		}
	}
	if inForce != nil {
		for _, e := range inForce.Roster {
			if id := raft.NodeID(e.Node); e.Incarnation == "" && where[id] == "" {
				where[id] = m.expectedAt(e)
			}
		}
		for _, id := range inForce.All() {
			c := m.contact(uint64(id))
			held, _ := inForce.Roster.Holder(c.node)
			where[id] = inForce.Address(c.node, c.given, members.Contact{
				Incarnation: c.hello.Incarnation, Address: c.hello.Peer, Trusted: c.trusted && c.connected,
				Moved: members.Moved(m.self.Identity, held, c.hello.Peer),
			})
			where[id] = cmp.Or(where[id], m.founderAddress(held))
		}
	}
	maps.DeleteFunc(where, func(id raft.NodeID, address string) bool {
		return address == "" || uint64(id) == m.self.Identity.Node
	})
}

// founderAddress returns the address that a directory had when it formed the cluster, or "". Until
// the members change, a node that is started without --cluster has no other.
func (m *Membership) founderAddress(e members.Entry) string {
	for _, p := range m.self.Identity.Peers {
		if p.Node == e.Node && p.Incarnation == e.Incarnation {
			return p.Peer
		}
	}
	return ""
}

// told is the address that a directory gave of itself; "": it has not spoken, or left.
func (m *Membership) told(e members.Entry) string {
	if e.Node == m.self.Identity.Node && e.Incarnation != "" {
		return m.config.Hello.Peer
	}
	if c := m.contact(e.Node); c.hello.Incarnation == e.Incarnation {
		return c.hello.Peer
	}
	return ""
}

// Where is the best address known for a directory. What the holder of the number before it told, or
// people once said of the number, is no word about the one that holds it now.
func (m *Membership) Where(e members.Entry) string {
	if told := m.told(e); told != "" {
		return told
	}
	if e.Peer == "" && e.Incarnation != "" {
		return m.config.Cluster[e.Node]
	}
	return e.Peer
}
