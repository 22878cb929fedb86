package clusterview

import (
	"slices"

	"github.com/drystone-store/drystone/internal/base/warning"
)

// outsiderAdvice is the advice for a cluster that has formed without some of its nodes.
const outsiderAdvice = "If the missing nodes belong in the cluster, restart them with --join " +
	"(in a configuration file: join = true), each with its own --id. The cluster keeps its data. " +
	"Otherwise, correct --endpoints and --cluster."

// isOutsider reports whether a node has responded, but has never been admitted to a cluster. A
// removed node, which may keep running until its operator stops it, is not an outsider.
func (n Node) isOutsider() bool {
	return n.Status != nil && n.Status.ClusterID == "" && !n.Voter && !n.Learner
}

// hasFormedPartly reports whether the cluster has formed without some nodes that are configured as
// its founding members. There are two signs of this: such a node has responded and is not a member,
// or the cluster's only member warns that it is alone.
func (o *View) hasFormedPartly() bool {
	isAlone := func(w warning.Warning) bool { return w.Kind == warning.NodeAlone }
	return slices.ContainsFunc(o.Nodes, func(n Node) bool {
		if n.isOutsider() {
			return len(n.Status.Members) > 1 && !slices.Contains(o.Expected, n.ID)
		}
		return n.Status != nil && slices.ContainsFunc(n.Status.Warnings, isAlone)
	})
}
