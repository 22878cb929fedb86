// Package clusterview judges a cluster by the statuses of its nodes, and advises its operator.
//
// A node's status describes the cluster only as that node sees it. A leader calls itself degraded
// because a follower lags, and a node that is cut off cannot distinguish that from an outage. An
// observer therefore collects the statuses of all nodes in a View (view.go). There are two
// observers: the command `drystone status`, and a node that serves GET /v1/status/members to the
// dashboard. Both use this package, so each sentence of advice is written once. The package does
// no I/O, which lets the command advise even if no node has a leader, or if the nodes run an older
// release.
//
// View.Judge derives the verdict (verdict.go), which is the cluster's health in one word, such as
// "ok" or "degraded". View.Advise then returns the steps that fix the cluster (advice.go). A step
// is one piece of advice for the operator. View.Problems returns the same steps, each beside its
// cause and the members that it concerns (problems.go).
//
// A node's reason is the text in its status that explains its health. A non-voter is a learner that
// only an operator promotes.
package clusterview
