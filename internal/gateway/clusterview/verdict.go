package clusterview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
)

// Judge sets the verdict and its reason. If several verdicts apply, the first in the switch wins.
func (o *View) Judge() {
	o.markUnknown()
	if lacks, _ := o.lacksMajority(); lacks && o.knowsVoters() {
		o.dropReplaceAdvice()
	}
	var voters, up int
	var unreachable, quarantined, waiting, unhealthy, others []string
	o.Leader, o.Term = o.ReportedLeader()
	for _, n := range o.Nodes {
		name := fmt.Sprintf("node %d", n.ID)
		if n.Voter {
			voters++
		} else {
			if !n.NonVoter && !slices.Contains(o.Expected, n.ID) {
				others = append(others, n.formatLearner())
			}
			continue
		}
		if n.Reported {
			up++
			continue
		}
		if n.Status == nil {
			unreachable = append(unreachable, name)
			continue
		}
		s := n.Status
		if s.Health == api.HealthQuarantined {
			quarantined = append(quarantined, "; "+name+" is quarantined: "+s.Reason)
			continue
		}
		up++
		if s.ClusterID != "" {
			o.Cluster = s.ClusterID
		}
		if s.Role == "leader" && s.Term > o.Term {
			o.Leader, o.Term = s.NodeID, s.Term
		}
		switch {
		case s.Health == api.HealthOK:
		case s.Health == api.HealthBootstrapping && !s.Loads():
			waiting = append(waiting, name+": "+s.Reason)
		default:
			unhealthy = append(unhealthy, fmt.Sprintf("%s is %s: %s", name, s.Health, s.Reason))
		}
	}
	if voters == 0 { // each node that answers is waiting to be added
		waiting = others
		others = nil
	}
	majority := voters/2 + 1
	o.missing = max(0, majority-up)
	unavailable := o.upButUnavailable()
	available := up - len(unavailable)
	count := fmt.Sprintf("%d of %s available", available, words.Plural(voters, "voter"))
	down := "" // a clause that names the unreachable and the unavailable voters
	if len(unreachable) > 0 {
		down = "; " + words.List(unreachable) + " unreachable"
	}
	if len(unavailable) > 0 {
		down += "; " + unavailable.FormatUnavailable()
	}
	switch {
	case len(o.ClusterMismatch()) > 0:
		o.Verdict = "diverged"
		o.Reason = "the endpoints belong to different clusters: " +
			strings.Join(o.ClusterMismatch(), "; ")
	case o.diverged() != "":
		o.Verdict, o.Reason = "diverged", o.diverged()
	case len(waiting) > 0:
		o.Verdict, o.Reason = "bootstrapping", strings.Join(waiting, "; ")
	case o.unknownVoters() != nil:
		o.Verdict, o.Reason = o.judgeUnknown()
	case up < majority:
		o.Verdict = "no_leader"
		o.Reason = fmt.Sprintf("%s, but a majority needs %d: writes and linearizable reads are rejected",
			count, majority) + down + strings.Join(quarantined, "")
	case o.Leader == 0:
		o.Verdict, o.Reason = "no_leader", count+", but no leader is elected"
		if len(unhealthy) > 0 {
			o.Reason += ": " + strings.Join(unhealthy, "; ")
		}
	case up < voters:
		o.Verdict = "degraded"
		o.Reason = fmt.Sprintf("node %d is the leader%s; %s, %s", o.Leader, down, count,
			formatTolerance(available-majority)) + strings.Join(quarantined, "")
	case available < voters:
		o.Verdict = "degraded"
		o.Reason = fmt.Sprintf("node %d is the leader%s; %s, %s", o.Leader, down, count,
			formatTolerance(available-majority))
		for _, problem := range unhealthy {
			// The leader's own reason may end with the same list of unavailable voters as down. Do not print
			// that list twice.
			if !strings.HasSuffix(problem, down) {
				o.Reason += "; " + problem
			}
		}
	case len(unhealthy) > 0:
		o.Verdict, o.Reason = "degraded", strings.Join(unhealthy, "; ")
	case o.lacksAvailability:
		o.Verdict = "degraded"
		o.Reason = fmt.Sprintf("node %d is the leader, but its verdict on the voters did not arrive in "+
			"time, so some of them may be far behind; stop no node yet", o.Leader)
	case o.hasFormedPartly():
		o.Verdict = "degraded"
		o.Reason = fmt.Sprintf("the cluster has formed without some of its nodes; node %d is the "+
			"leader; %s, %s", o.Leader, count, formatTolerance(up-majority))
	default:
		o.Verdict = "ok"
		o.Reason = fmt.Sprintf("node %d is the leader; %s, %s", o.Leader, count,
			formatTolerance(up-majority))
	}
	if count := o.countNonVoters(); count != "" {
		others = append(others, count)
	}
	for _, id := range o.Expected {
		others = append(others, fmt.Sprintf("node %d has not joined yet", id))
	}
	o.Reason = strings.Join(append([]string{o.Reason}, others...), "; ")
}

// formatLearner describes a learner, or a node that is not a member.
func (n *Node) formatLearner() string {
	behind := ""
	if n.Lag != nil && *n.Lag > 0 {
		behind = fmt.Sprintf(" with a lag of %d", *n.Lag)
	}
	switch {
	case n.ID == 0:
		return fmt.Sprintf("node %s is not a member: %s", words.Quote(n.Name), n.Status.Reason)
	case !n.Learner && n.Status != nil:
		return fmt.Sprintf("node %d is not a member: %s", n.ID, n.Status.Reason)
	case !n.Learner:
		return fmt.Sprintf("node %d is not a member", n.ID)
	case n.isDown():
		return fmt.Sprintf("node %d is an unreachable learner%s, which does not affect the majority",
			n.ID, behind)
	case n.Status != nil && n.Status.Health == api.HealthDiskFull:
		return fmt.Sprintf("node %d is a learner%s, and its disk is full: it becomes a voter once it "+
			"has space and has caught up", n.ID, behind)
	}
	return fmt.Sprintf("node %d is a learner%s: it becomes a voter once it has caught up", n.ID,
		behind)
}

func formatTolerance(n int) string {
	if n < 0 {
		return "writes may have to wait"
	}
	if n == 0 {
		return "cannot tolerate a failure"
	}
	return "can tolerate " + words.Plural(n, "failure")
}

// ClusterMismatch returns nil unless the nodes report different cluster IDs. In that case it
// returns one phrase for each cluster, which names the cluster and one of its nodes.
func (o *View) ClusterMismatch() (out []string) {
	seen := map[string]bool{}
	for _, n := range o.Nodes {
		if n.Status != nil && n.Status.ClusterID != "" && !seen[n.Status.ClusterID] {
			seen[n.Status.ClusterID] = true
			out = append(out, fmt.Sprintf("%s is in cluster %s", n.HTTP, n.Status.ClusterID))
		}
	}
	if len(out) == 1 {
		return nil
	}
	return out
}

// FullyHealthy reports whether status --check succeeds: the verdict is ok, any warning is only
// advisory, and no node is still joining or a learner. It is strict because a rolling restart stops
// the next node as soon as the check passes. It ignores non-voters.
func (o *View) FullyHealthy() bool {
	isUrgent := func(n Node) bool {
		return !n.NonVoter && n.Status != nil && n.Status.Warning != "" && !n.Status.WarningAdvisory
	}
	if o.Verdict != "ok" || o.BestStatus() == nil || slices.ContainsFunc(o.Nodes, isUrgent) {
		return false
	}
	if slices.ContainsFunc(o.Nodes, Node.isOutsider) {
		return false
	}
	hasLearner := slices.ContainsFunc(o.Nodes, func(n Node) bool {
		return n.Learner && !n.NonVoter
	})
	return !hasLearner && len(o.Expected) == 0 && !o.ExpectedUnknown
}
