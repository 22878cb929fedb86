package members

import "fmt"

// FormatOutdated describes a node whose release supports too low a cluster version.
func FormatOutdated(node, supports, required uint64) string {
	return fmt.Sprintf("node %d runs an older drystone that supports cluster version %d, but this "+
		"cluster is at version %d. Start node %[1]d with the release that the other nodes run",
		node, max(1, supports), required)
}
