package clusterview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/raft"
)

// Condition is the state of one member, judged by the statuses of all members. It differs from the
// member's own api.Health in whom it blames: a leader calls itself degraded while a follower lags,
// and that follower calls itself ok. Besides the values below, it may be any api.Health.
type Condition string

// The conditions that are not a node's own api.Health.
const (
	Lagging     Condition = "lagging"     // it lacks committed entries, or has not applied them
	CutOff      Condition = "cut_off"     // it runs, but has no contact with the cluster's leader
	Stopping    Condition = "stopping"    // it has decided to stop
	AtQuota     Condition = "at_quota"    // the data has reached max-data-bytes
	Unreachable Condition = "unreachable" // neither the observer nor another node reaches it
	Unknown     Condition = "unknown"     // it has sent no status, but may be running
)

const (
	healthy  = Condition(api.HealthOK)
	degraded = Condition(api.HealthDegraded)
)

// Condition returns the condition of a member. Call Judge first.
func (o *View) Condition(n *Node) Condition {
	s := n.Status
	switch {
	case n.isDown():
		return Unreachable
	case s != nil && s.IsOutside():
		return Condition(s.Health)
	case n.Availability == api.VoterBehind:
		return Lagging
	case n.Availability == api.VoterStopping:
		return Stopping
	case s == nil:
		return Unknown
	case s.Health == api.HealthDiskFull, s.Health == api.HealthDiskStalled:
		return Condition(s.Health)
	case n.Availability == api.VoterSilent, s.Health == api.HealthNoLeader && o.hasLeader():
		return CutOff
	case s.Health == api.HealthMemoryFull && s.Settings.AtQuota(s.DataBytes):
		return AtQuota
	case s.Health != api.HealthDegraded:
		return Condition(s.Health)
	case strings.Contains(s.Reason, ownLag):
		return Lagging
	case blamesOthers(s) && !o.hasFailedLink(n):
		return healthy
	}
	return degraded
}

// Substrings of the Reason of a degraded node, which begins with "node 1 is the leader".
const (
	ownLag      = " is the leader; this node is " // "behind in applying the log", or "catching up"
	otherNode   = " is the leader; node"          // "node 3 is …", or "nodes 2 and 3 are …"
	silentPeers = " not responding to this node"
)

// blamesOthers reports whether a node is degraded only because of other nodes.
func blamesOthers(s *api.Status) bool {
	return s.Health == api.HealthDegraded && strings.Contains(s.Reason, otherNode)
}

// hasLeader reports whether a leader has a majority of the voters.
func (o *View) hasLeader() bool { return o.Leader != 0 && o.Verdict != "no_leader" }

// hasFailedLink reports whether a node misses a voter that runs and follows the leader. Then
// neither node has failed, but the link between them has.
func (o *View) hasFailedLink(n *Node) bool {
	if n.Status == nil || !strings.Contains(n.Status.Reason, silentPeers) {
		return false
	}
	return slices.ContainsFunc(n.Status.Members, func(m api.MemberStatus) bool {
		return !m.Responding && slices.ContainsFunc(o.Nodes, func(peer Node) bool {
			return peer.ID == m.ID && peer.Availability == api.VoterAvailable &&
				peer.Status != nil && !peer.Status.IsOutside()
		})
	})
}

// formatCause explains the condition of a member that is neither healthy nor Unreachable.
func formatCause(n *Node, c Condition) string {
	if n.Status == nil && c == Unknown {
		cause := strings.TrimSuffix(n.Error, ".")
		return fmt.Sprintf("the status of node %d could not be read (%s)", n.ID, cause)
	}
	if c == Lagging && n.Status != nil && n.Status.Health == api.HealthDiskStalled {
		// The leader's "is catching up" would suggest that waiting helps.
		return fmt.Sprintf("node %d is falling behind, because %s", n.ID, n.Status.Reason)
	}
	var clauses []string
	if n.Availability != "" && n.Availability != api.VoterAvailable {
		own := health.Availabilities{raft.NodeID(n.ID): n.Availability}
		clauses = append(clauses, own.FormatUnavailable())
	} else if c == CutOff {
		clauses = append(clauses, fmt.Sprintf("node %d has no contact with the leader", n.ID))
	}
	if s := n.Status; s != nil && s.Health != api.HealthOK && (c == degraded || !blamesOthers(s)) {
		clauses = append(clauses, s.Reason)
	}
	return strings.Join(clauses, "; ")
}
