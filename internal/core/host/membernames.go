package host

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

// A joiner's name enters the roster with its admission. The other members announce their names in
// each handshake, and the leader records them, as it records a new address.

// announcedName returns the name that a directory was started with, or "" if it is not connected.
func (m *Membership) announcedName(e members.Entry) string {
	if id := &m.self.Identity; e.Node == id.Node && e.Incarnation == id.Incarnation {
		return m.config.Hello.Name
	}
	if c := m.contact(e.Node); c.connected && c.hello.Incarnation == e.Incarnation {
		return c.hello.Name
	}
	return ""
}

// hasNewNames reports whether a member has announced a name that the log can record, but lacks.
func (m *Membership) hasNewNames() bool {
	if m.self.Version < api.NamesSince {
		return false
	}
	_, changed := m.self.InForce.Roster.Named(m.self.InForce.Members, m.announcedName)
	return changed
}

// withNames adds to a plan that it begins with the names that the members have announced. So a
// joiner cannot take the name of a founder just before the leader records it.
func (h *Host) withNames(plan members.Plan) members.Plan {
	return func(s raft.Status, r members.Roster) (raft.Members, *members.Refusal) {
		if h.replica.Version() >= api.NamesSince {
			h.config.Membership(func(m *Membership) { r, _ = r.Named(s.Members, m.announcedName) })
		}
		if h.replica.Version() >= api.ConfirmationsSince {
			h.config.Membership(func(m *Membership) { r, _ = r.Confirm(s.Members, m.tookPart) })
		}
		return plan(s, r)
	}
}

// onceVersionIsKnown adds to a plan that it waits for a version that is about to be applied: in a
// cluster that has just formed, or at a leader that has just been elected.
func (h *Host) onceVersionIsKnown(plan members.Plan) members.Plan {
	return func(s raft.Status, r members.Roster) (raft.Members, *members.Refusal) {
		to, verdict := plan(s, r)
		if verdict != nil && verdict.Code == api.CodeNeedsUpgrade {
			verdict.Passing = h.replica.Version() == 0 || h.replica.ClusterVersion() >= api.NamesSince
		}
		return to, verdict
	}
}

// knowsNames reports whether a member runs a release with names and waiting nodes.
func (h *Host) knowsNames(id raft.NodeID) (yes bool) {
	h.config.Membership(func(m *Membership) {
		self := uint64(id) == m.self.Identity.Node
		yes = self || m.contact(uint64(id)).hello.Supports() >= api.NamesSince
	})
	return yes
}

// addName replaces the name that the node was started with by its name in the roster. It warns if
// the leader cannot record the former.
func (v *View) addName(s *api.Status) {
	roster, given := members.RosterOf(v.Raft.Members), v.Self.Name
	held, _ := roster.Holder(s.NodeID)
	if held.Incarnation != s.Incarnation { // the log does not have this node's admission yet
		return
	}
	s.Name = held.Name
	at := &v.Applied.Point
	if given == "" || given == held.Name || at.Term < s.Term || v.Removed != "" {
		return
	}
	if owner, taken := roster.Owner(v.Raft.Members, given); taken {
		s.Warn(warning.NameNotRegistered, fmt.Sprintf("the name %s is not registered, because it "+
			"belongs to node %d: start this node with another name", words.Quote(given), owner.Node))
	} else if at.Version > 0 && at.Version < api.NamesSince {
		s.Warn(warning.NameNotRegistered, fmt.Sprintf("the name %s is not registered until the cluster "+
			"has version %d: upgrade all nodes, and run them without --hold-upgrades",
			words.Quote(given), api.NamesSince))
	}
}
