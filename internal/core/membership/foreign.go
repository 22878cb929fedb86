package membership

import (
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
)

// Members keep dialing each other's addresses, whatever listens there. So two clusters notice each
// other if one runs at an address of the other:
//
//   - Founders that have lost their disks form no cluster while they are called (callers.go).
//   - A cluster that has formed only warns, because no member of another cluster may stop it.
//   - An old cluster warns if it finds a restore or a recovery of itself at a member's address.

const (
	// A refused member of another cluster dials this node again about every second. Its calls count
	// only once they have continued for minCallingMs, because a single call may only mean that an
	// address has just passed from one node to another.
	minCallingMs = 2000
	maxCallGapMs = 10_000
)

// foreignCalls summarizes the recent handshakes that members of another cluster have sent to this
// member.
type foreignCalls struct {
	cluster         string
	isSuccessor     bool // that cluster was restored or recovered from this one
	firstMs, lastMs uint64
}

// successor is a cluster that was restored or recovered from this node's cluster, and that has
// answered a dial to a member.
type successor struct {
	cluster string
	address string // the address of that dial
}

// succeeds reports whether a hello comes from a cluster that was restored or recovered from this
// one. An origin names only the last of the old clusters. So if this cluster has no origin of its
// own, any restored cluster counts.
func (m *Membership) succeeds(h wire.Hello) bool {
	id := &m.identity
	return m.isForeign(h) && (h.Origin == id.Cluster || h.Origin != "" && id.Origin.IsZero())
}

// isForeign reports whether a hello comes from a member of another cluster.
func (m *Membership) isForeign(h wire.Hello) bool {
	// members.Valid checks an incarnation, but a cluster ID has the same format.
	return h.Cluster != "" && h.Cluster != m.identity.Cluster && members.Valid(h.Cluster, "")
}

// Misdirected handles a handshake that is meant for another node ID, and that the transport refuses
// without a call of Check. A restore can give an address another ID than it had in the old cluster.
func (m *Membership) Misdirected(now uint64, h wire.Hello) { m.recordForeignCall(now, h) }

// recordForeignCall records a handshake from another cluster. One that is meant for another node ID
// counts only if one of the two clusters was restored from the other.
func (m *Membership) recordForeignCall(now uint64, h wire.Hello) {
	id, calls := &m.identity, &m.foreignCalls
	if !m.isForeign(h) {
		return
	}
	if id.Cluster == "" {
		m.recordCaller(now, h)
		return
	}
	isSuccessor := h.Origin == id.Cluster
	if h.To != id.Node && h.Cluster != id.Origin.Cluster && !isSuccessor {
		return
	}
	if calls.cluster == "" || now > calls.lastMs+maxCallGapMs {
		calls.firstMs = now
	}
	calls.cluster = h.Cluster
	calls.isSuccessor = isSuccessor
	calls.lastMs = now
}

// callingCluster returns the ID of another cluster whose members keep calling this node, or "".
func (m *Membership) callingCluster(now uint64) string {
	calls := &m.foreignCalls
	if calls.lastMs < calls.firstMs+minCallingMs || now > calls.lastMs+maxCallGapMs {
		return ""
	}
	return calls.cluster
}

// recordSuccessor records whether a failed dial to a peer has reached a cluster that was restored
// or recovered from this one. answer is the hello of the node at address, or zero.
func (m *Membership) recordSuccessor(c *contact, address string, answer wire.Hello) {
	switch {
	case m.isMember() && m.succeeds(answer):
		c.successor = successor{cluster: answer.Cluster, address: address}
	case address == c.successor.address:
		c.successor = successor{}
	}
}

// successorCluster returns the ID of a cluster that was restored or recovered from this one, and
// that answers at a member's address or keeps calling this node. It returns "" if there is none.
func (m *Membership) successorCluster(now uint64) string {
	for _, c := range m.contacts {
		if c.successor.cluster != "" && m.locate(c.node, m.search.Route(c.node)) != "" {
			return c.successor.cluster
		}
	}
	if m.foreignCalls.isSuccessor {
		return m.callingCluster(now)
	}
	return ""
}
