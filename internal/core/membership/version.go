package membership

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
)

// allowedVersion returns the version to which this node lets a leader raise the cluster. No leader
// lowers a version, so api.MinHeldVersion holds every later one too, even before this node has read
// its log.
func (m *Membership) allowedVersion() uint64 {
	switch h := &m.config.Hello; {
	case h.Features&wire.FeatureHold == 0:
		return h.Knows
	case m.foundedNew:
		return api.PreviousVersion
	}
	return api.MinHeldVersion
}

// agreedVersion returns the highest cluster version that all members allow, learners included.
func (m *Membership) agreedVersion() uint64 {
	if m.rules.Version >= api.ClusterVersion {
		return m.rules.Version
	}
	// This node counts even if it has just removed itself, because it still reads what it appends.
	agreed := min(api.ClusterVersion, m.allowedVersion())
	for _, id := range m.inForce.All() {
		held, _ := m.inForce.Roster.Holder(uint64(id))
		if held.Node != m.identity.Node {
			agreed = min(agreed, m.versionOf(held))
		}
	}
	return agreed
}

// versionOf returns the version that a peer allows. It is 0 for a peer that is not connected, which
// may come back with an older release.
func (m *Membership) versionOf(e members.Entry) uint64 {
	c := m.contact(e.Node)
	// A held founder announces its version once it has found out whether the cluster is new.
	undecided := c.hello.Cluster == "" && c.hello.Features&wire.FeatureHold != 0
	if !c.connected || c.hello.Incarnation != e.Incarnation || undecided {
		return 0
	}
	return c.hello.Knows
}
