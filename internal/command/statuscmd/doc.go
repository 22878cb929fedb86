// Package statuscmd implements the commands status, member and leader, which show a running cluster
// and change its membership.
//
// The command status collects the statuses of all nodes in a ClusterView (clusterview.go), and
// prints it (table.go) with the verdict and the advice of package clusterview.
package statuscmd
