// Package api has the types that callers, nodes and the log share: requests and their results, the
// settings, and a node's status. codec.go encodes log entries, and versions.go and oldversions.go
// list what each cluster version adds.
package api
