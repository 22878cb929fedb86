package host

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// A process without a cluster presents an incarnation of its own, so that copies of its directory
// cannot act as the same member: see members.Derive. That incarnation is stored with the grant, or
// with the cluster that the founders form.
//
// A founder is the exception. Its peers may form the cluster as soon as they have met it, so it must
// keep its incarnation through a crash. It therefore pledges the incarnation, by storing it, before
// it accepts the first of them. A copy that is made afterwards has the same incarnation, and the
// peers must refuse it: see checkLateFounder.

// founderIncarnation returns the incarnation under which this process forms a cluster.
func (m *Membership) founderIncarnation() string {
	if m.hasPledged() {
		return m.stored
	}
	return members.Derive(m.stored, 2*m.self.Identity.Boot, m.config.Random)
}

// joinerIncarnation returns the incarnation under which this process joins. It supersedes that of
// founderIncarnation, and those of all earlier starts.
func (m *Membership) joinerIncarnation() string {
	return members.Derive(m.stored, 2*m.self.Identity.Boot+1, m.config.Random)
}

// hasPledged reports whether a directory without a cluster has stored a founder's incarnation. Its
// identity then lists that as the only founder.
func (m *Membership) hasPledged() bool {
	id := &m.self.Identity
	return len(id.Peers) == 1 && id.Peers[0].Node == id.Node && id.Peers[0].Incarnation == m.stored
}

// pledge begins to store a founder's incarnation, and returns the refusal that holds meanwhile.
func (m *Membership) pledge() wire.HelloReply {
	id := m.self.Identity
	if m.next == nil {
		id.Peers = []storage.PeerIdentity{{Node: id.Node, Incarnation: id.Incarnation}}
		m.save(id)
	}
	return wire.HelloReply{
		Code: wire.HelloNotNow, Detail: fmt.Sprintf("node %d is saving its identity", id.Node),
	}
}

// checkLateFounder decides about a founder that has not formed the cluster, although this node has.
// It has crashed or lost a handshake, or it is a copy of a founder that has taken part.
func (m *Membership) checkLateFounder(h wire.Hello) wire.HelloReply {
	id, met := &m.self.Identity, &m.contact(h.Node).hello
	refuse := func(code wire.HelloCode, format string, args ...any) wire.HelloReply {
		return wire.HelloReply{Code: code, Detail: fmt.Sprintf(format, args...)}
	}
	switch {
	case m.tookPart(members.Entry{Node: h.Node, Incarnation: h.Incarnation}):
		return refuse(wire.HelloWiped, "node %d has a copy of its data directory from before cluster %s "+
			"formed, so it cannot participate. If the original directory still exists, start the node "+
			"with it. If it is lost, run `drystone member replace %[1]d`, and start the node with an "+
			"empty directory", h.Node, id.Cluster)
	case met.Incarnation == h.Incarnation && met.Boot == h.Boot && met.Life == h.Life:
		return wire.HelloReply{} // the very process with which this node has formed the cluster
	case m.self.InForce == nil:
		return refuse(wire.HelloNotNow, "node %d is reading its log", id.Node)
	case m.term > id.Origin.Base().Term:
		// Another copy may have voted. There has been a majority, so a leader can admit this one.
		return refuse(wire.HelloVacant, "cluster %s has held an election without node %d, which must "+
			"send a join request", id.Cluster, h.Node)
	}
	return wire.HelloReply{}
}

// tookPart reports whether an incarnation is this node's, or has connected to it as a member.
func (m *Membership) tookPart(e members.Entry) bool {
	met := &m.contact(e.Node).hello
	return e.Incarnation == m.self.Identity.Incarnation ||
		e.Incarnation == met.Incarnation && met.Cluster != ""
}

// refuseCopy refuses a join request under the incarnation of a member that has taken part. Only a
// copy sends one, with a release up to 0.6.
func (m *Membership) refuseCopy(h wire.Hello) wire.HelloReply {
	applied := m.self.Applied
	e, listed := applied.Roster.FindDirectory(h.Incarnation)
	_, isFounder := members.RosterOf(members.First(m.self.Identity)).FindDirectory(h.Incarnation)
	wasPromoted := applied.IsVoter(raft.NodeID(e.Node)) && !isFounder
	if h.Cluster != "" || !listed || applied.Dismissed(e.Node, e.Incarnation) ||
		!wasPromoted && !m.tookPart(e) {
		return wire.HelloReply{}
	}
	return wire.HelloReply{Code: wire.HelloWiped, Detail: fmt.Sprintf("this data directory is a copy "+
		"of that of node %d, made before it joined: start this node with an empty directory", e.Node)}
}

// witness returns what this node knows of its members beyond the log.
func (h *Host) witness() (w members.Witness) {
	h.config.Membership(func(m *Membership) {
		w.Founders = members.RosterOf(members.First(m.self.Identity))
	})
	w.TookPart = func(e members.Entry) (yes bool) {
		h.config.Membership(func(m *Membership) { yes = m.tookPart(e) })
		return yes
	}
	return w
}
