// Package statuscmd implements the commands status, member and leader, which show a running cluster
// and change its membership.
//
// The command status merges the statuses of all nodes into a ClusterView (clusterview.go), derives
// the cluster's health (verdict.go), and prints it (table.go) with the next steps (advice.go).
package statuscmd
