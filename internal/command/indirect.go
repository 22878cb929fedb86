package command

import (
	"context"
	"slices"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/api"
)

// Behind a proxy, or outside the cluster's network, the status command cannot reach each node. It
// then relies on what the nodes that do answer report about the others.

// reportDelay gives the nodes time to notice that a peer has just exited.
const reportDelay = 150 * time.Millisecond

// hasUnreachedMembers reports whether some node has answered, and some member has not.
func (o *clusterView) hasUnreachedMembers() bool {
	return o.anyReachable() && slices.ContainsFunc(o.Nodes, func(n nodeView) bool {
		return n.Status == nil
	})
}

// askIndirectly fills in the members that did not answer: with their own status if a proxy passes a
// request on to them, and otherwise with what the leader, or else any node, reports about them.
func (o *clusterView) askIndirectly(ctx context.Context, g *Globals) {
	if !o.hasUnreachedMembers() {
		return
	}
	time.Sleep(reportDelay)
	ctx, cancel := context.WithTimeout(ctx, g.Timeout)
	defer cancel()
	o.askAgain(ctx, g)
	reports := o.fetchReports(ctx, g)
	for i := range o.Nodes {
		n := &o.Nodes[i]
		at := slices.IndexFunc(reports, func(m api.MemberStatus) bool {
			return m.ID == n.ID && m.Responding
		})
		if n.Reported = n.Status == nil && at >= 0; n.Reported {
			n.Lag = reports[at].Lag
		}
	}
}

// askAgain refreshes the status of each node that has answered. An address that no member
// advertises may be a load balancer, so it is asked until each member has had its turn.
func (o *clusterView) askAgain(ctx context.Context, g *Globals) {
	credentials, _ := g.Credentials() // a node has answered, so they are valid
	for _, answered := range slices.Clone(o.Nodes) {
		if answered.Status == nil {
			continue
		}
		attempts := 2 * len(o.Nodes)
		if slices.Contains(answered.memberURLs(), answered.baseURL()) {
			attempts = 1
		}
		for ; attempts > 0 && o.hasUnreachedMembers(); attempts-- {
			v := fetchNode(ctx, answered.baseURL(), credentials)
			at := slices.IndexFunc(o.Nodes, func(n nodeView) bool { return n.ID == v.ID })
			if v.Status == nil || at < 0 {
				break
			}
			n := &o.Nodes[at]
			if n.Status == nil || n.Status.Incarnation == v.Status.Incarnation {
				n.HTTP, n.Answers, n.Error, n.Status = v.HTTP, true, "", v.Status
			}
		}
	}
}

// fetchReports returns the members as the leader sees them. Only the leader notices a follower that
// is connected but hangs. Without a leader, it returns the reports of all nodes that answered.
func (o *clusterView) fetchReports(ctx context.Context, g *Globals) (reports []api.MemberStatus) {
	best := o.bestStatus()
	if best.Role == "leader" || !o.hasUnreachedMembers() {
		return best.Members
	}
	if best.LeaderID != 0 {
		if m, err := o.fetchMembers(ctx, g, client.ReadOptions{}); err == nil {
			for _, m := range m.Members {
				reports = append(reports, api.MemberStatus{ID: m.ID, Lag: m.Lag, Responding: m.Responding})
			}
			return reports
		}
	}
	for _, n := range o.Nodes {
		if n.Status != nil {
			reports = append(reports, n.Status.Members...)
		}
	}
	return reports
}

// reportedLeader returns the ID and term of the leader if it did not answer itself, but is reported
// as responding. Otherwise it returns zeros.
func (o *clusterView) reportedLeader() (id, term uint64) {
	best := o.bestStatus()
	if slices.ContainsFunc(o.Nodes, func(n nodeView) bool {
		return n.Reported && n.ID == best.LeaderID
	}) {
		return best.LeaderID, best.Term
	}
	return 0, 0
}
