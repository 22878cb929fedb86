package membership

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
)

// A process without a cluster presents an incarnation of its own, so that copies of its directory
// cannot act as the same member: see members.Derive. The node stores that incarnation when it has
// been admitted to a cluster, or has formed one.
//
// A founder must store its incarnation earlier than that. Its peers may form the cluster as soon as
// they have met it, so the incarnation must survive a crash. The founder therefore stores it before
// it accepts the first peer, which is called its pledge. A copy of the directory that is made
// afterwards has the same incarnation, and the peers must refuse that copy: see checkLateFounder.

// founderIncarnation returns the incarnation under which this process forms a cluster.
func (m *Membership) founderIncarnation() string {
	if m.hasPledged() {
		return m.stored
	}
	return members.Derive(m.stored, 2*m.identity.Boot, m.config.Random)
}

// joinerIncarnation returns the incarnation under which this process joins. Its counter is higher
// than that of founderIncarnation and of all earlier starts, so it can take over their admission
// (members.Supersedes).
//
// The exception is a directory from release 0.6 or earlier that waits to be added. It keeps its
// stored incarnation, because a program may have recorded the value that the old release reported.
// Copies of such a directory present the same incarnation. But the members dial only the address
// that the operator has added, and checkCopy refuses another copy once the first has joined.
func (m *Membership) joinerIncarnation(isWaiting bool) string {
	if isWaiting && !members.IsStem(m.stored) && !m.hasPledged() {
		return m.stored
	}
	return members.Derive(m.stored, 2*m.identity.Boot+1, m.config.Random)
}

// pledge begins to store this founder's incarnation, so that it survives a crash. The stored
// identity lists this node as the only founder.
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

// checkLateFounder returns the verdict on a founder that is still in its bootstrap, although this
// node has formed the cluster. Either that peer has crashed or missed a handshake during the
// bootstrap, or it runs on an old copy of the directory of a founder that has already acted as a
// member.
func (m *Membership) checkLateFounder(h wire.Hello) wire.HelloReply {
	if verdict := m.checkRelease(h); verdict.Code != wire.HelloOK {
		return verdict
	}
	id, met := &m.identity, &m.contact(h.Node).hello
	wasMet := met.Incarnation == h.Incarnation
	isSameProcess := wasMet && met.Boot == h.Boot && met.Life == h.Life
	switch {
	case isSameProcess: // not a copy; at worst, its hello from the bootstrap has arrived late
		return wire.HelloReply{}
	case wasMet && met.Cluster != "":
		return refuse(wire.HelloWiped, "node %d has a copy of its data directory from before cluster %s "+
			"formed, so it cannot participate. If the original directory still exists, start the node "+
			"with it. If it is lost, run `drystone member replace %[1]d`, and start the node with an "+
			"empty directory", h.Node, id.Cluster)
	case m.inForce == nil:
		return refuse(wire.HelloNotNow, "node %d is reading its log", id.Node)
	case m.term > id.Origin.Base().Term:
		// An election has begun, in which a copy of this founder may have voted, so the founder must join
		// like a new node. That is possible because the election shows that a majority has run without
		// it, and can elect a leader to admit it.
		return refuse(wire.HelloVacant, "cluster %s has held an election without node %d, which must "+
			"send a join request", id.Cluster, h.Node)
	}
	return wire.HelloReply{}
}
