package host

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
)

// A restored cluster bootstraps like any other. The nodes with restored data name its origin in
// their handshakes, and the nodes with empty directories adopt it. The origin is part of the
// cluster ID, so all members agree on it.

// ErrRestoredJoin refuses a restored directory that was told to join a cluster, and does not know
// with which nodes to form one instead.
var ErrRestoredJoin = errors.New("the data directory holds restored data, so it forms a new " +
	"cluster and cannot join one: start it without --join, and give all nodes the same --cluster")

// founding returns this node's identity in the cluster of the nodes that it has met. If they were
// restored from different data, conflict describes that.
func (m *Membership) founding() (id storage.Identity, conflict string) {
	holder := m.Hello()
	for _, c := range m.contacts {
		switch origin := members.OriginOf(c.hello); {
		case origin.IsZero():
		case holder.Origin == "":
			holder = c.hello
		case origin != members.OriginOf(holder):
			conflict = members.OtherData(holder, c.hello)
		}
	}
	id = m.self.Identity
	id.Origin = members.OriginOf(holder)
	return m.first.Form(id), conflict
}

// checkOrigin refuses a peer because of restored data, and keeps the reason for the status.
func (m *Membership) checkOrigin(h wire.Hello) wire.HelloReply {
	id := &m.self.Identity
	if h.To != id.Node || h.Node == id.Node {
		return wire.HelloReply{} // members.Self.Check has a better message
	}
	verdict := members.CheckOrigin(m.Hello(), h)
	listed := slices.Contains(m.self.Listed, h.Node)
	switch {
	case verdict.Code != wire.HelloOK && m.first != nil && listed:
		if c := m.contact(h.Node); !strings.HasSuffix(c.refusal, verdict.Detail) {
			c.refusal, c.code = verdict.Detail, verdict.Code
		}
	case verdict.Code == wire.HelloOK && m.joining != nil && m.next == nil && listed &&
		h.Cluster == "" && h.Origin != "" && m.config.Cluster[id.Node] != "":
		// The cluster that this node was to join is lost, and the new one waits for this node.
		m.note(Info, "forming a new cluster with a restored node, instead of joining", "peer", h.Node)
		m.joining, m.self.Asking = nil, false
		m.bootstrap()
		m.dial()
	}
	return verdict
}

// adviseWiped notes a member that is refused because its directory was emptied. If too few voters
// are left to replace it, the verdict advises a recovery instead.
func (m *Membership) adviseWiped(h wire.Hello, verdict wire.HelloReply) wire.HelloReply {
	if verdict.Code != wire.HelloWiped {
		return verdict
	}
	m.contact(h.Node).wiped = true
	voters, left := m.self.Applied.Voters, 0
	for _, id := range voters {
		if c := m.contact(uint64(id)); c.connected || !c.wiped && c.code != wire.HelloQuarantined {
			left++
		}
	}
	if left <= len(voters)/2 {
		verdict.Detail = fmt.Sprintf("node %d has a different data directory than the one registered "+
			"in cluster %s, and too few voters have their data to replace it. If the old directory still "+
			"exists, start the node with it. Otherwise stop all nodes, and run `drystone recover DIR` on "+
			"each data directory that is left", h.Node, m.self.Identity.Cluster)
	}
	return verdict
}

// explainRefusal replaces a peer's refusal whose advice does not fit restored data. A node of
// release 0.2 takes a restored directory for an emptied one.
func (m *Membership) explainRefusal(r wire.HelloReply) wire.HelloReply {
	if r.Hello.Node == 0 || r.Code == wire.HelloWrongNode {
		return r
	}
	if verdict := members.CheckOrigin(m.Hello(), r.Hello); verdict.Code != wire.HelloOK {
		return verdict
	}
	// A founder that has missed the first election joins. The cluster has its data already.
	if m.self.Identity.Restored() && r.Code == wire.HelloVacant && !m.hasPledged() {
		return wire.HelloReply{Code: wire.HelloOtherCluster, Detail: fmt.Sprintf("cluster %s has "+
			"formed without this directory, and restored data cannot join it: stop node %d, move "+
			"its directory away, and start it with an empty data directory",
			r.Hello.Cluster, m.self.Identity.Node)}
	}
	return r
}
