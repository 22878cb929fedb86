package clusterview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
)

// CompareNodes returns the warnings that the observer derives from the nodes' statuses.
// They do not fail status --check.
func (o *View) CompareNodes() []string {
	warnings := []string{o.tokensWarning(), o.oldClusterWarning()}
	warnings = append(warnings, o.nonVoterWarnings()...)
	return slices.DeleteFunc(warnings, func(w string) bool { return w == "" })
}

// tokensWarning returns a warning if the nodes accept different sets of tokens, and otherwise "".
// It compares the digests of their tokens, which nodes send only to an admin. Without any digest,
// it cannot compare and returns "". Otherwise a node that sends no digest, or that rejects this
// command's token, counts as having different tokens.
func (o *View) tokensWarning() string {
	var kinds []string
	nodes, isAdmin := map[string][]uint64{}, false
	for _, n := range o.Nodes {
		var kind string
		switch {
		case n.Status != nil && n.Status.TokensDigest != "":
			kind, isAdmin = "digest "+n.Status.TokensDigest, true
		case n.Status != nil:
			kind = "no tokens file, or a lower role for your token"
		case n.RejectsToken:
			kind = "your token is unknown"
		default:
			continue
		}
		if nodes[kind] = append(nodes[kind], n.ID); len(nodes[kind]) == 1 {
			kinds = append(kinds, kind)
		}
	}
	if !isAdmin || len(kinds) == 1 {
		return ""
	}
	for i, kind := range kinds {
		kinds[i] = words.Nodes(nodes[kind]) + ": " + kind
	}
	return "the nodes have different tokens in force (" + strings.Join(kinds, "; ") + "), so a " +
		"revoked token may still work on some of them. Copy the same tokens file to every node"
}

// oldClusterWarning returns a warning if a node with restored data is waiting for nodes that still
// run in the old cluster. Only the Reason in that node's status shows this; see
// members.CheckOrigin. The operator may have meant to fix one node, or to restore the whole
// cluster. The warning gives the steps for both, and begins with the option that loses no writes.
func (o *View) oldClusterWarning() string {
	var restored []uint64
	var commands []string
	for _, n := range o.Nodes {
		if s := n.Status; s != nil && s.ClusterID == "" &&
			strings.Contains(s.Reason, "to the restored cluster") {
			restored = append(restored, n.ID)
			commands = append(commands, fmt.Sprintf("`drystone member replace %d`", n.ID))
		}
	}
	if restored == nil {
		return ""
	}
	return "nodes of the old cluster are still running, and accept writes while they have a " +
		"majority. Their writes since the backup are not in the restored data. To keep them, stop " +
		words.Nodes(restored) + ", move the restored data away, run " + words.List(commands) +
		", and start again with an empty directory; without a majority, see " +
		"docs/operate/lost-nodes.md. To complete the restore instead, stop the old nodes, move " +
		"their directories away, and start them again: those writes will be lost"
}

// isOldCluster reports whether a node has found a restore or a recovery of its own cluster. The
// members that it misses belong to that new cluster, and must not be emptied or replaced.
func isOldCluster(s *api.Status) bool { return s.HasWarning(warning.OldClusterRunning) }

// diverged returns a description of the first two nodes that have different states at the same
// applied index, or "" if there are none. It ignores non-voters.
func (o *View) diverged() string {
	for i, a := range o.Nodes {
		for _, b := range o.Nodes[i+1:] {
			if difference := compareStates(a, b); difference != "" && !a.NonVoter && !b.NonVoter {
				return difference
			}
		}
	}
	return ""
}

// compareStates returns a description of the difference if a and b have the same applied index but
// different state hashes, and otherwise "".
func compareStates(a, b Node) string {
	if a.Status == nil || b.Status == nil || a.Status.Applied != b.Status.Applied ||
		a.Status.StateHash == b.Status.StateHash || a.Status.Applied == 0 {
		return ""
	}
	return fmt.Sprintf("nodes %d and %d have both applied entry %d but have different state hashes "+
		"(%s, %s)", a.ID, b.ID, a.Status.Applied, a.Status.StateHash, b.Status.StateHash)
}
