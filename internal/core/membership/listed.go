package membership

import (
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/search"
	"github.com/drystone-store/drystone/internal/core/wire"
)

// A node that once ran without --cluster has formed a cluster of one, and keeps it when it gets the
// list. If several listed nodes did so, each would serve its own data to the same clients. So a
// node that has always been alone asks the listed addresses before it starts Raft. If another
// cluster answers, the node is quarantined until its next start.
//
// A node answers inquiries before it sends its own, so of two such nodes at least one finds the
// other. A quarantined node does not count as another cluster, so the node that serves can restart.

// listedTimeoutMs is how long a listed address is asked, before its silence counts as absence.
const listedTimeoutMs = 3000

// listedCheck is the state of a lone node that asks the listed addresses, or has found a conflict.
type listedCheck struct {
	pending  []string // the addresses that have neither answered nor count as absent
	untilMs  uint64
	isLate   bool   // untilMs has passed, so the open inquiries are the last ones
	conflict string // why the node is quarantined; "" if it is not
}

// AskListed begins to ask the other addresses of --cluster who listens there, if this node has
// always been its cluster's only member. latest is the newest configuration in the log. The node
// must not start Raft while IsAskingListed is true, nor if LockedOut is true afterwards.
func (m *Membership) AskListed(now uint64, latest *members.Configuration) {
	isOther := func(e members.Entry) bool { return e.Node != m.identity.Node && e.Incarnation != "" }
	// Ask the entry of this node's ID too. Every node that has run with default flags has the ID 1, so
	// that entry may be another node's.
	addresses := slices.Compact(slices.Sorted(slices.Values(
		slices.Concat(m.config.Hints, m.config.Join))))
	addresses = slices.DeleteFunc(addresses, func(a string) bool { return a == m.config.Hello.Peer })
	hasJoined := m.identity.Admitted > 0 // its log may not list any other member yet
	listsOthers := len(m.config.Hints) > 1 || len(m.config.Join) > 0
	if hasJoined || slices.ContainsFunc(latest.Roster, isOther) || !listsOthers {
		return
	}
	if m.config.AddressSource != AddressStated { // another node may listen there
		addresses = append(addresses, m.config.Hello.Peer)
	}
	m.listedCheck = listedCheck{pending: addresses, untilMs: now + listedTimeoutMs}
	m.effects.WakeMs = listedTimeoutMs
	for _, address := range addresses {
		m.inquire(address)
	}
}

// IsAskingListed reports whether the inquiries of AskListed have yet to reach a result.
func (m *Membership) IsAskingListed() bool { return len(m.listedCheck.pending) > 0 }

// onListedAnswered handles the hello of the node at a listed address. The hello is zero if no node
// has answered there.
func (m *Membership) onListedAnswered(address string, answer wire.Hello) {
	check := &m.listedCheck
	at := slices.Index(check.pending, address)
	switch {
	case at < 0:
	case m.servesOtherData(answer):
		check.pending = nil
		check.conflict = formatListedConflict(address, answer)
		m.log(health.Error, check.conflict)
	case answer.Incarnation == "" && !check.isLate:
		m.inquire(address)
	default:
		check.pending = slices.Delete(check.pending, at, at+1)
	}
}

// servesOtherData reports whether a hello at a lone node comes from a process that may serve
// clients too. That includes a copy of this node's directory, which has the same cluster ID.
//
// No old member may stop a restore, but an origin names only the last of the old clusters. So a
// restored node also ignores an unrelated node that is connected to peers, which its routes show.
func (m *Membership) servesOtherData(h wire.Hello) bool {
	id := &m.identity
	isQuarantined := h.Features&wire.FeatureRepair != 0
	isUnrelated := h.Origin != id.Origin.Cluster && h.Origin != id.Cluster
	mayBeOldMember := !id.Origin.IsZero() &&
		(h.Cluster == id.Origin.Cluster || isUnrelated && search.HasRoutes(h.Routes))
	return h.Cluster != "" && !isQuarantined && !mayBeOldMember && !m.isOwnHello(h)
}

func formatListedConflict(address string, answer wire.Hello) string {
	return fmt.Sprintf("this node has formed a cluster alone, and serves no client, because the node "+
		"at %s in --cluster runs a separate cluster (%s), and the two would not share writes. To keep "+
		"that node's data, give it position %d in --cluster on all machines, because that is its ID. "+
		"Then stop this node, move its directory away, and start it with --join (Options.Join) and the "+
		"ID of its own position. To keep this node's data, do the same the other way round, and "+
		"restart this node. If both clusters are intended, correct --cluster", words.Quote(address),
		words.Escape(answer.Cluster), answer.Node)
}

// listedObstacle returns why a lone node does not serve, or "" if the listed nodes are no obstacle.
func (m *Membership) listedObstacle() string {
	if m.IsAskingListed() {
		return "this node is its cluster's only member, and first checks that no other node in " +
			"--cluster runs a separate cluster"
	}
	return m.listedCheck.conflict
}
