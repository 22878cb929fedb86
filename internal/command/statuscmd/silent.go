package statuscmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
)

// A node without a status need not be down. Perhaps nobody has tried to reach it, or it is running
// and rejects the caller. This file tells these causes apart. Some of them show only in the reason
// of another node's status, whose wording is the same in all releases.

// notAsked is the error of a member that this command could not ask.
const notAsked = "not asked, because its HTTP address is not known"

// Parts of a node's reason.
const (
	awaitsFounders = "bootstrap is waiting for " // the node dials the other founders
	wasRejected    = " rejected this node: "     // after "node N"
	peerMismatch   = "; the peer at "            // see transport.Transport.Mismatches
)

// anyStatus reports whether the status of some node meets a condition.
func (o *ClusterView) anyStatus(meets func(*api.Status) bool) bool {
	return slices.ContainsFunc(o.Nodes, func(n NodeView) bool {
		return n.Status != nil && meets(n.Status)
	})
}

// anyReason reports whether the reason of some node contains a string.
func (o *ClusterView) anyReason(part string) bool {
	return o.anyStatus(func(s *api.Status) bool { return strings.Contains(s.Reason, part) })
}

// markUnknown marks the nodes whose silence means nothing, because no node that has answered tries
// to reach them. This command's own failure to connect counts, unless a node has been rejected:
// then members are running, and their HTTP addresses may only be out of this command's reach.
func (o *ClusterView) markUnknown() {
	if o.anyStatus(dialsPeers) {
		return
	}
	membersRun := o.anyReason(wasRejected)
	for i := range o.Nodes {
		n := &o.Nodes[i]
		n.Unknown = n.Status == nil && !n.Reported && (n.Error == notAsked || n.rejects || membersRun)
	}
}

// dialsPeers reports whether a node keeps trying to connect to the members that it lists.
func dialsPeers(s *api.Status) bool {
	return !s.IsOutside() || strings.Contains(s.Reason, awaitsFounders)
}

// unknownVoters returns the voters that markUnknown has marked.
func (o *ClusterView) unknownVoters() (ids []uint64) {
	for _, n := range o.Nodes {
		if n.Voter && n.Unknown {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// judgeUnknown returns the verdict on a cluster with unknown voters, which may well have a leader.
func (o *ClusterView) judgeUnknown() (verdict, reason string) {
	verdict = "degraded"
	if _, lost := o.lacksMajority(); lost {
		verdict = "no_leader"
	}
	reason = "the state of " + words.Nodes(o.unknownVoters()) + " is unknown, because no node " +
		"that takes part in the cluster has answered"
	for _, n := range o.Nodes {
		if n.Voter && n.Status != nil {
			reason += fmt.Sprintf("; node %d is %s: %s", n.ID, n.Status.Health, n.Status.Reason)
		}
	}
	return verdict, reason
}

// hasMismatch reports whether a node has answered another node's dial with TLS settings that do
// not fit. Such a node is running, and a restart with the same flags changes nothing.
func (o *ClusterView) hasMismatch(id uint64) bool {
	return o.anyStatus(func(s *api.Status) bool {
		return slices.ContainsFunc(s.Members, func(m api.MemberStatus) bool {
			return m.ID == id && strings.Contains(s.Reason, peerMismatch+m.Peer+" ")
		})
	})
}

// adviseRunning returns the advice for the voters that have no status but may be running, and for
// nodes whose TLS settings keep them apart.
func (o *ClusterView) adviseRunning() (steps []string) {
	if o.anyReason(peerMismatch) {
		steps = append(steps, "The nodes' TLS settings keep them apart. Give all nodes valid "+
			"certificates of one CA, such as the files of a single `drystone cert init`, and restart "+
			"the nodes that you have changed.")
	}
	if ids := o.unknownVoters(); ids != nil {
		steps = append(steps, "To see the whole cluster, run `drystone status` with the HTTP address "+
			"of "+words.Nodes(ids)+" in --endpoints. Start any node that is stopped.")
	}
	var rejecting []uint64
	for _, n := range o.Nodes {
		if n.Voter && n.rejects && n.Status == nil && !n.Reported {
			rejecting = append(rejecting, n.ID)
		}
	}
	if rejecting != nil {
		steps = append(steps, "A server is running at the address of "+words.Nodes(rejecting)+". "+
			rejectionAdvice+" If a node is not connected to its peers, its log has the cause.")
	}
	return steps
}

// rejectionAdvice is the advice for a node that TLS or the token keeps this command from reading.
const rejectionAdvice = "Check the scheme and host name in --endpoints, and this command's --ca, " +
	"certificate and token."
