package clusterview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
)

// A node for which the observer has no status is not necessarily down. Perhaps neither the observer
// nor another node has tried to reach it, or it is running and rejects the caller. This file
// distinguishes these cases. Some of them show only in the Reason text of another node's status,
// which is worded the same in all releases.

// NotAsked is the Node.Error of a member to which the observer could not send a request.
const NotAsked = "not asked, because its HTTP address is not known"

// Substrings that this package looks for in the Reason of a node's status.
const (
	awaitsFounders = "bootstrap is waiting for " // the node dials the other founders
	wasRejected    = " rejected this node: "     // as in "node 2 rejected this node: "
	lacksQuorum    = ", but a quorum needs "     // the node reaches too few voters
	peerMismatch   = "; the peer at "            // see transport.Transport.Mismatches
)

// anyStatus reports whether the status of some node meets a condition.
func (o *View) anyStatus(meets func(*api.Status) bool) bool {
	return slices.ContainsFunc(o.Nodes, func(n Node) bool {
		return n.Status != nil && meets(n.Status)
	})
}

// anyReason reports whether the reason of some node contains a string.
func (o *View) anyReason(part string) bool {
	return o.anyStatus(func(s *api.Status) bool { return strings.Contains(s.Reason, part) })
}

// markUnknown sets Unknown on the nodes that have no status but may be running. It marks none if
// some node that answered keeps dialling its peers, because that node can report whether they are
// up.
//
// Otherwise it marks a node if the observer had no address for it, or if the node rejected the
// observer's TLS settings or token. A node that the observer failed to reach counts as down, with
// one exception. If some node reports that a member has rejected it, then members are running, and
// their HTTP addresses may merely be unreachable from here.
func (o *View) markUnknown() {
	if o.anyStatus(dialsPeers) {
		return
	}
	membersRun := o.anyReason(wasRejected)
	for i := range o.Nodes {
		n := &o.Nodes[i]
		n.Unknown = n.Status == nil && !n.Reported && (n.Error == NotAsked || n.Rejects || membersRun)
	}
}

// dialsPeers reports whether a node keeps trying to connect to the members that it lists.
func dialsPeers(s *api.Status) bool {
	return !s.IsOutside() || strings.Contains(s.Reason, awaitsFounders)
}

// unknownVoters returns the voters that markUnknown has marked.
func (o *View) unknownVoters() (ids []uint64) {
	for _, n := range o.Nodes {
		if n.Voter && n.Unknown {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// judgeUnknown returns the verdict and its reason for a cluster in which some voters are marked
// Unknown. Such a cluster may well have a leader, so the verdict is "degraded" unless too many
// voters have lost their data.
func (o *View) judgeUnknown() (verdict, reason string) {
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

// HasMismatch reports whether another node has connected to the node with this ID, and found that
// their TLS settings do not match. The node is then running, and a restart with the same flags
// would not help.
func (o *View) HasMismatch(id uint64) bool {
	return o.anyStatus(func(s *api.Status) bool {
		return slices.ContainsFunc(s.Members, func(m api.MemberStatus) bool {
			return m.ID == id && strings.Contains(s.Reason, peerMismatch+m.Peer+" ")
		})
	})
}

// adviseRunning returns the advice for voters that have no status but may be running, and for nodes
// that cannot connect to each other because of their TLS settings.
func (o *View) adviseRunning() (steps []step) {
	if o.anyReason(peerMismatch) {
		steps = forCluster("The nodes' TLS settings keep them apart. Give all nodes valid " +
			"certificates of one CA, such as the files of a single `drystone cert init`, and restart " +
			"the nodes that you have changed.")
	}
	if ids := o.unknownVoters(); ids != nil {
		text := "To see the whole cluster, run `drystone status` with the HTTP address of " +
			words.Nodes(ids) + " in --endpoints. Start any node that is stopped."
		steps = append(steps, step{ids, text})
	}
	var rejecting []uint64
	for _, n := range o.Nodes {
		if n.Voter && n.Rejects && n.Status == nil && !n.Reported {
			rejecting = append(rejecting, n.ID)
		}
	}
	if rejecting != nil {
		text := "A server is running at the address of " + words.Nodes(rejecting) + ". " +
			RejectionAdvice + " If a node is not connected to its peers, its log has the cause."
		steps = append(steps, step{rejecting, text})
	}
	return steps
}

// RejectionAdvice is the advice for a node whose status the observer cannot read because of its TLS
// settings or its token.
const RejectionAdvice = "Check the scheme and host name in --endpoints, and this command's --ca, " +
	"certificate and token."
