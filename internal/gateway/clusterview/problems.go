package clusterview

import (
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
)

// Problem is something that is wrong with a cluster, and the steps that fix it.
type Problem struct {
	Nodes []uint64 `json:"nodes"` // the members that have it; empty for the cluster as a whole
	Cause string   `json:"cause"`
	Next  string   `json:"next,omitempty"` // "" if Cause already has the steps
}

// Problems returns the steps of Advise, each beside its cause. The cluster's own problem comes
// first, then the conditions of members, and then their warnings. Call Judge first.
func (o *View) Problems(op Operator) []Problem {
	steps := o.adviseCluster(op)
	if o.mayBeCutOff() && !op.IsDev { // the nodes of a dev cluster share one machine
		return append([]Problem{o.minorityProblem(steps)}, o.otherProblems()...)
	}
	var ofMembers []Problem
	if o.Verdict == "ok" || o.Verdict == "degraded" { // any other verdict's reason covers all members
		ofMembers = o.memberProblems()
	}
	for i := range ofMembers {
		p := &ofMembers[i]
		own := slices.DeleteFunc(slices.Clone(steps), func(s step) bool { return !s.concerns(*p) })
		if len(own) == 0 {
			own = o.adviseMembers(p.Nodes, op)
		}
		p.Next = joinSteps(own)
	}
	steps = slices.DeleteFunc(steps, func(s step) bool {
		return slices.ContainsFunc(ofMembers, s.concerns)
	})

	problems := []Problem{}
	if len(steps) > 0 || o.Verdict != "ok" && len(ofMembers) == 0 {
		problems = append(problems, Problem{[]uint64{}, o.Reason, joinSteps(steps)})
	}
	problems = append(problems, ofMembers...)
	return append(problems, o.otherProblems()...)
}

// mayBeCutOff reports whether the voters that the observer misses are a majority. The observer is
// then unable to distinguish an outage from a partition, on whose other side they have a leader.
func (o *View) mayBeCutOff() bool {
	var voters, down int
	for _, n := range o.Nodes {
		if n.Voter {
			voters++
		}
		if n.Voter && n.isDown() {
			down++
		}
	}
	return o.Verdict == "no_leader" && down > voters/2
}

// minorityProblem returns the cluster's problem if mayBeCutOff holds. The steps for an outage are
// conditional, because restarting the other side of a partition would stop its writes.
func (o *View) minorityProblem(outageSteps []step) Problem {
	return Problem{
		Nodes: []uint64{},
		Cause: "as seen from this node, " + o.Reason,
		Next: "This node may only be cut off, so first check the status at an unreachable node. If " +
			"that node has a leader, restart nothing, and repair the network. Otherwise follow these " +
			"steps. " + joinSteps(outageSteps),
	}
}

// otherProblems returns the problems that do not depend on the verdict.
func (o *View) otherProblems() []Problem {
	problems := o.warningProblems()
	for _, cause := range []string{o.tokensWarning(), o.oldClusterWarning()} {
		if cause != "" {
			problems = append(problems, Problem{Nodes: []uint64{}, Cause: cause})
		}
	}
	return problems
}

// memberProblems returns the causes of the members' conditions, without any steps. Members with
// the same cause share a problem.
func (o *View) memberProblems() (problems []Problem) {
	var voters, learners []uint64 // that are unreachable
	for _, n := range o.Nodes {
		switch c := o.Condition(&n); {
		case c == healthy:
		case c != Unreachable:
			problems = addProblem(problems, n.ID, formatCause(&n, c))
		case n.Voter:
			voters = append(voters, n.ID)
		default:
			learners = append(learners, n.ID)
		}
	}
	for _, ids := range [][]uint64{learners, voters} {
		if len(ids) > 0 {
			cause := "there is no response from " + words.Nodes(ids)
			problems = slices.Insert(problems, 0, Problem{Nodes: ids, Cause: cause})
		}
	}
	return problems
}

// addProblem adds a node to the problem with a cause, which it creates if there is none.
func addProblem(problems []Problem, id uint64, cause string) []Problem {
	at := slices.IndexFunc(problems, func(p Problem) bool { return p.Cause == cause })
	if at < 0 {
		return append(problems, Problem{Nodes: []uint64{id}, Cause: cause})
	}
	if !slices.Contains(problems[at].Nodes, id) {
		problems[at].Nodes = append(problems[at].Nodes, id)
	}
	return problems
}

// adviseMembers returns the steps for members that adviseCluster ignores, because their condition
// does not affect the majority.
func (o *View) adviseMembers(ids []uint64, op Operator) []step {
	n := &o.Nodes[slices.IndexFunc(o.Nodes, func(n Node) bool { return n.ID == ids[0] })]
	switch c := o.Condition(n); {
	case c == Unreachable && !n.Voter:
		return []step{{ids, adviseRestart(ids, 0, op)}}
	case c == Unknown:
		return []step{{ids, fmt.Sprintf("Check that the other nodes can reach the HTTP address of "+
			"node %d (--advertise-http), and that all nodes have the same tokens.", n.ID)}}
	case c == CutOff:
		return []step{adviseSilent(n.ID)}
	case c == Lagging:
		return []step{{ids, "Wait for " + words.Nodes(ids) + " to catch up."}}
	case n.Status != nil && n.Status.Health == api.HealthDiskStalled:
		return []step{adviseStalled(ids)}
	}
	return nil // the node's own reason has the advice
}

// warningProblems returns each different warning of the nodes once.
func (o *View) warningProblems() (problems []Problem) {
	kinds := map[string]warning.Kind{}
	for _, n := range o.Nodes {
		if n.Status == nil {
			continue
		}
		for _, w := range n.Status.Warnings {
			if w.Kind == warning.DataNearQuota && o.Condition(&n) == AtQuota {
				continue // memberProblems has the same cause
			}
			kinds[w.Message] = w.Kind
			problems = addProblem(problems, n.ID, w.Message)
		}
	}
	for i, p := range problems {
		problems[i].Next = adviseWarning(kinds[p.Cause], p.Nodes)
	}
	return problems
}
