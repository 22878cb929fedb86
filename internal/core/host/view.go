package host

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// View is what this node knows. Use it only where the Membership may be used.
func (m *Membership) View(now uint64, s raft.Status) View {
	id := &m.self.Identity
	v := View{
		Removed: id.Removed, LeftOut: m.LeftOut(), Founders: m.self.Listed, Raft: s,
		Lineage: id.Lineage(),
		Contact: func(node uint64) Contact { return m.known(now, node) },
	}
	v.Joined = id.Admitted > 0
	v.AwaitsUpgrade = m.awaitsUpgrade()
	v.Self.ClusterID, v.Self.NodeID, v.Self.Incarnation = id.Cluster, id.Node, id.Incarnation
	v.Self.Name = m.config.Hello.Name
	if id.Node == 0 || m.joining != nil && m.joining.waits {
		v.Founders = nil
	}
	// A voter that is heard several times in an election timeout is missed after two.
	v.Self.SilentMs = 2 * m.config.ElectionMs
	if m.Quarantined() {
		v.Founders = nil
		for _, id := range m.startup.known.Voters {
			v.Founders = append(v.Founders, uint64(id))
		}
		return v
	}
	for _, c := range m.contacts {
		v.Refusal = cmp.Or(v.Refusal, c.refusal)
	}
	return v
}

// known is what the handshakes told of a node, or else the log or people.
func (m *Membership) known(now, node uint64) Contact {
	c := m.contact(node)
	h := &c.hello
	if node == m.self.Identity.Node {
		h = &m.config.Hello
	}
	held, _ := m.self.Applied.Roster.Holder(node)
	return Contact{
		Peer: cmp.Or(h.Peer, held.Peer, m.config.Cluster[node]), HTTP: cmp.Or(c.http, h.HTTP),
		RESP: h.RESP, Connected: c.connected, QuietMs: now - min(now, c.heardMs),
		HoldsUpgrades: h.Features&wire.FeatureHold != 0, Sentinel: h.Sentinel, StartedMs: h.StartedMs,
		Knows: h.Knows,
	}
}

// describe is a configuration as of an index, and what this node knows of its members.
func (m *Membership) describe(
	now uint64, s *raft.Status, of raft.Members, index raft.Index,
) api.AdminReply {
	out := api.AdminReply{
		Outcome: api.Applied, Leader: uint64(s.Leader), Joint: of.Joint(),
		Term: uint64(s.Hard.CurrentTerm), Index: uint64(index),
	}
	v := m.View(now, *s)
	out.Members = v.Members(of)
	listed := members.RosterOf(of)
	for _, e := range listed {
		vacant := listed.Vacant(e.Node)
		if e.Incarnation == "" && e.Name != "" {
			if out.InvitedNames == nil {
				out.InvitedNames = map[string]uint64{}
			}
			out.InvitedNames[e.Name] = e.Node
		}
		switch {
		case vacant && !slices.Contains(out.Invited, e.Node):
			out.Invited = append(out.Invited, e.Node)
		case !vacant && !members.IsMember(of, e.Node) && !slices.Contains(out.Removed, e.Node):
			out.Removed = append(out.Removed, e.Node)
		}
	}
	return out
}
