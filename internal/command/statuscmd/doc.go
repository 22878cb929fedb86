// Package statuscmd implements the commands status, member and leader, which show a running cluster
// and change its membership.
//
// The command status merges the statuses of all nodes into a ClusterView (clusterview.go), derives
// the cluster's health (verdict.go), and prints it (table.go) with the next steps (advice.go).
//
// The verdict is the cluster's health in one word, such as "ok" or "degraded". A node's reason is
// the text in its status that explains its health. A step is one piece of advice for the operator.
// A non-voter is a learner that only an operator promotes.
package statuscmd
