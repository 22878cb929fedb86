package membership

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
)

// A process without a cluster presents an incarnation of its own, so that copies of its directory
// cannot act as the same member: see members.Derive. That incarnation is stored with the grant, or
// with the cluster that the founders form.
//
// A founder stores it earlier. Its peers may form the cluster as soon as they have met it, so it
// must keep its incarnation through a crash. It therefore pledges the incarnation, by storing it,
// before it accepts the first peer. A copy of the directory that is made afterwards has the same
// incarnation, and the peers must refuse it: see checkLateFounder.

// founderIncarnation returns the incarnation under which this process forms a cluster.
func (m *Membership) founderIncarnation() string {
	if m.hasPledged() {
		return m.stored
	}
	return members.Derive(m.stored, 2*m.identity.Boot, m.config.Random)
}

// joinerIncarnation returns the incarnation under which this process joins. It supersedes the
// result of founderIncarnation, and the incarnations of all earlier starts.
//
// A directory that a release up to 0.6 has created keeps its incarnation while it waits to be
// added, because programs may have recorded it. Only the node at the added address is dialed, and
// checkCopy refuses the other copies.
func (m *Membership) joinerIncarnation(isWaiting bool) string {
	if isWaiting && !members.IsStem(m.stored) && !m.hasPledged() {
		return m.stored
	}
	return members.Derive(m.stored, 2*m.identity.Boot+1, m.config.Random)
}

// pledge begins to store a founder's incarnation. The identity then lists it as the only founder.
func (m *Membership) pledge() {
	if m.saving == nil {
		id := m.identity
		id.Peers = []storage.PeerIdentity{{Node: id.Node, Incarnation: id.Incarnation}}
		m.save(id)
	}
}

// hasPledged reports whether a directory without a cluster has stored a founder's incarnation.
func (m *Membership) hasPledged() bool {
	return slices.ContainsFunc(m.identity.Peers, func(p storage.PeerIdentity) bool {
		return p.Node == m.identity.Node && p.Incarnation == m.stored
	})
}

// mayStillForm reports whether a peer is a founder that can still complete its bootstrap. The peer
// must meet all the other founders for that, so the result is false once any founder has been
// dismissed.
func (m *Membership) mayStillForm(h wire.Hello) bool {
	isFounder := false
	for _, p := range m.identity.Peers {
		if m.applied.Dismissed(p.Node, p.Incarnation) {
			return false
		}
		isFounder = isFounder || p.Node == h.Node && p.Incarnation == h.Incarnation
	}
	return isFounder
}

// checkLateFounder returns the verdict on a founder that has not formed the cluster, although this
// node has. That peer has crashed or missed a handshake during the bootstrap, or it is a copy of a
// founder that has already acted as a member.
func (m *Membership) checkLateFounder(h wire.Hello) wire.HelloReply {
	if verdict := m.checkRelease(h); verdict.Code != wire.HelloOK {
		return verdict
	}
	id, met := &m.identity, &m.contact(h.Node).hello
	wasMet := met.Incarnation == h.Incarnation
	isSameProcess := wasMet && met.Boot == h.Boot && met.Life == h.Life
	switch {
	case isSameProcess: // this hello may predate one that the peer has sent as a member
		return wire.HelloReply{}
	case wasMet && met.Cluster != "":
		return refuse(wire.HelloWiped, "node %d has a copy of its data directory from before cluster %s "+
			"formed, so it cannot participate. If the original directory still exists, start the node "+
			"with it. If it is lost, run `drystone member replace %[1]d`, and start the node with an "+
			"empty directory", h.Node, id.Cluster)
	case m.inForce == nil:
		return refuse(wire.HelloNotNow, "node %d is reading its log", id.Node)
	case m.term > id.Origin.Base().Term:
		// An election has begun, in which another copy of this founder may have voted. The founder must
		// therefore join instead. A majority has existed without it, so a leader can admit it.
		return refuse(wire.HelloVacant, "cluster %s has held an election without node %d, which must "+
			"send a join request", id.Cluster, h.Node)
	}
	return wire.HelloReply{}
}
