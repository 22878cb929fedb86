package membership

import (
	"errors"
	"strings"

	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
)

// A restored cluster bootstraps like any other. The nodes with restored data name its origin in
// their handshakes, and the nodes with empty directories adopt it. The origin is part of the
// cluster ID, so all members agree on it.

var (
	// ErrRestoredJoin is the error for a restored directory that is configured to join a cluster, and
	// has no list of nodes with which to form a new cluster instead.
	ErrRestoredJoin = errors.New("the data directory holds restored data, so it forms a new " +
		"cluster and cannot join one: start it without --join, and give all nodes the same --cluster")

	// ErrRestoredNonVoter refuses a restored directory for a node that is to be a non-voter.
	ErrRestoredNonVoter = errors.New("the data directory holds restored data, so this node would " +
		"found a new cluster, as a voter. To found it, start the node as a voter. To add a non-voter " +
		"to the restored cluster, start it with an empty directory")
)

// founderIdentity returns this node's identity in the cluster of the founders that it has met. If
// they were restored from different data, conflict describes that.
func (m *Membership) founderIdentity() (id storage.Identity, conflict string) {
	holder := m.Hello()
	for _, c := range m.contacts {
		origin := members.OriginOf(c.hello)
		if origin.IsZero() {
			continue
		}
		if holder.Origin == "" {
			holder = c.hello
		} else if origin != members.OriginOf(holder) {
			conflict = members.OtherData(holder, c.hello)
		}
	}
	id = m.identity
	id.Origin = members.OriginOf(holder)
	return m.bootstrap.Form(id), conflict
}

// checkOrigin refuses a peer whose restored data conflicts with this node's data, and keeps the
// reason for the status. If this node is a joiner, and the peer is a restored founder from its
// --cluster list, this node gives up its join and becomes a founder too.
func (m *Membership) checkOrigin(h wire.Hello) wire.HelloReply {
	self := m.identity.Node
	if h.To != self || h.Node == self {
		return wire.HelloReply{} // the IDs are wrong, which checkIDs reports more clearly
	}
	verdict := members.CheckOrigin(m.Hello(), h)
	_, isListed := m.config.Cluster[h.Node]
	isRestoredFounder := isListed && h.Cluster == "" && h.Origin != ""
	switch {
	case verdict.Code != wire.HelloOK:
		if m.bootstrap != nil && isListed {
			m.contact(h.Node).keepRefusal(verdict)
		}
	case isRestoredFounder && m.joining != nil && m.saving == nil && m.config.Cluster[self] != "":
		// A listed peer is founding a cluster from restored data, so the cluster that this node wanted to
		// join is lost.
		m.log(health.Info, "forming a new cluster with a restored node, instead of joining",
			"peer", h.Node)
		m.beginBootstrap()
		m.updateDials()
	}
	return verdict
}

// keepRefusal records, for the status, why this node refuses the peer. If the peer has already
// refused this node with the same message, it keeps that record instead.
func (c *contact) keepRefusal(verdict wire.HelloReply) {
	if !strings.HasSuffix(c.refusal, verdict.Detail) {
		c.refusal = verdict.Detail
		c.code = verdict.Code
	}
}

// explainRefusal returns a peer's refusal r, or a more accurate one if restored data is the real
// cause.
func (m *Membership) explainRefusal(r wire.HelloReply) wire.HelloReply {
	if r.Hello.Node == 0 || r.Code == wire.HelloWrongNode {
		return r
	}
	if verdict := members.CheckOrigin(m.Hello(), r.Hello); verdict.Code != wire.HelloOK {
		return verdict
	}
	// A node with restored data cannot join an existing cluster. The exception is a founder that had
	// stored its incarnation, and only missed the first election: the cluster was formed with the same
	// restored data.
	if m.identity.Restored() && r.Code == wire.HelloVacant && !m.hasPledged() {
		return refuse(wire.HelloOtherCluster, "cluster %s has formed without this directory, and "+
			"restored data cannot join it: stop node %d, move its directory away, and start it with an "+
			"empty data directory", r.Hello.Cluster, m.identity.Node)
	}
	return r
}
