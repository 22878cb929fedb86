package membership

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
)

// Founders keep their flags when other nodes join. If all founders lose their disks, their next
// start looks like a first one, and they would form a second cluster, which grants locks that are
// held. The only sign is that the remaining members keep dialing them. So a founder that other
// machines can reach first listens for such calls, and forms no cluster until they have ended.
//
// Restored data is exempt, because its operator has chosen to give up the old cluster.

const (
	// founderListenMs is how long a founder listens. A member that was refused dials again after up to
	// 1,500 ms, and the rest is for a handshake on a slow link.
	founderListenMs = 2500

	// callsEndMs is the silence after which a founder takes the callers for stopped.
	callsEndMs = 5000

	// maxCallers bounds the callers that a founder keeps for its status.
	maxCallers = 8
)

// callers is the state of a node without a cluster that listens for members of another cluster.
type callers struct {
	isListening bool   // a call of Woken is pending, before which the node forms no cluster
	untilMs     uint64 // the time at which the listening ends

	cluster string             // the cluster of the last caller; "" if there is none
	nodes   map[uint64]*caller // the callers from that cluster, by node ID
	logged  string             // the last obstacle that was logged
}

// caller is a member of another cluster that has dialed this node.
type caller struct {
	address       string // the peer address that it advertises
	lacksMajority bool   // its last verdict was that too few voters have their data
}

// mayFound reports whether this node is a founder, or can become one through Node.Bootstrap.
func (m *Membership) mayFound() bool {
	return m.bootstrap != nil || m.joining != nil && m.joining.isWaiting
}

// listenAsFounder begins founderListenMs. A founder does so at its start, and again once it has met
// all other founders: until then its name may not have led to it, as after a move to a new IP
// address.
func (m *Membership) listenAsFounder(now uint64) {
	if m.config.IsExposed && m.mayFound() {
		m.listenForCallers(now, founderListenMs)
	}
}

// listenForCallers keeps this node from forming a cluster for at least so many ms.
func (m *Membership) listenForCallers(now, ms uint64) {
	m.callers.untilMs = max(m.callers.untilMs, now+ms)
	if !m.callers.isListening {
		m.callers.isListening = true
		m.effects.WakeMs = ms
	}
}

// recordCaller records the handshake of a cluster's member at a node without a cluster.
func (m *Membership) recordCaller(now uint64, h wire.Hello) {
	c, self := &m.callers, m.identity.Node
	if !m.mayFound() || self != 0 && h.To != self || !members.Valid(h.Incarnation, h.Peer) {
		return
	}
	if c.cluster != h.Cluster {
		c.cluster = h.Cluster
		c.nodes = make(map[uint64]*caller)
	}
	if c.nodes[h.Node] == nil && len(c.nodes) < maxCallers {
		c.nodes[h.Node] = &caller{address: h.Peer}
	}
	m.listenForCallers(now, callsEndMs)
}

// endListening continues the founding of a cluster, unless the listening was extended.
func (m *Membership) endListening(now uint64) {
	if now < m.callers.untilMs {
		m.effects.WakeMs = m.callers.untilMs - now
		return
	}
	m.callers = callers{}
	if m.isProposing() {
		m.storeIfAgreed()
	}
	m.formCluster()
}

// awaitsCallers reports whether this node has met all founders, and delays their cluster because it
// is listening for callers. Once another founder has formed a cluster, formCluster alone decides.
func (m *Membership) awaitsCallers() bool {
	isStoringCluster := m.saving != nil && m.saving.Cluster != ""
	if !m.callers.isListening || m.bootstrap == nil || !m.bootstrap.Complete() || isStoringCluster {
		return false
	}
	id, _ := m.founderIdentity()
	hasFormed := func(c *contact) bool { return c.hello.Cluster != "" }
	return id.Origin.IsZero() && m.callers.cluster != id.Cluster && m.findContact(hasFormed) == nil
}

// ListensAlone reports whether this node is the only founder, and waits for nothing but the end of
// founderListenMs.
func (m *Membership) ListensAlone() bool { return len(m.listed()) == 1 && m.awaitsCallers() }

// isCalled reports whether members of another cluster keep this founder from forming its own.
func (m *Membership) isCalled() bool { return m.callers.cluster != "" && m.awaitsCallers() }

// onCallerRefused handles a caller's verdict on this founder, and reports whether the refusal needs
// no further handling. Only a member can tell whether its cluster has a majority left.
func (m *Membership) onCallerRefused(node uint64, r wire.HelloReply) (isHandled bool) {
	if !m.isCalled() {
		return false
	}
	if c := m.callers.nodes[node]; c != nil {
		c.lacksMajority = r.Code == wire.HelloWiped && strings.Contains(r.Detail, recoverCommand)
	}
	m.logCallers()
	return !slices.Contains(m.listed(), node)
}

// logCallers logs why this founder forms no cluster, if that has changed.
func (m *Membership) logCallers() {
	if text := m.formatCallers(); text != m.callers.logged {
		m.callers.logged = text
		m.log(health.Error, text)
	}
}

// formatCallers returns the status message of a founder for which isCalled is true. A recovery can
// lose writes, so the message advises it only if all callers do.
func (m *Membership) formatCallers() string {
	c, self := &m.callers, m.identity.Node
	var names []string
	lacksMajority := true
	for _, node := range slices.Sorted(maps.Keys(c.nodes)) {
		names = append(names, fmt.Sprintf("node %d at %s", node, words.Quote(c.nodes[node].address)))
		lacksMajority = lacksMajority && c.nodes[node].lacksMajority
	}
	advice := fmt.Sprintf("If it is lost, run `drystone member replace %d` at one of those members, "+
		"and restart this node with --join (Options.Join), and with all members in --cluster", self)
	if lacksMajority {
		advice = "Too few voters have their data for a replacement, so if it is lost, stop the empty " +
			"nodes and then those members, and run " + recoverCommand + " on each data directory that " +
			"is left"
	}
	return fmt.Sprintf("this node has an empty data directory, but forms no new cluster, because "+
		"members of cluster %s call it as their node %d: %s. If the old directory still exists, start "+
		"the node with it. %s. If you want a new, empty cluster, stop those members",
		c.cluster, self, words.List(names), advice)
}
