package statuscmd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
)

// This file formats the parts of the status that track a rolling upgrade.

// formatVersion formats the version of a node's service state, and the highest version that its
// binary supports if that is newer.
func formatVersion(a api.Application) string {
	switch {
	case a.State == 0:
		return "-"
	case a.Program > a.State:
		return fmt.Sprintf("%d (supports %d)", a.State, a.Program)
	}
	return strconv.Itoa(a.State)
}

// hasVersions reports whether the application declares versions, as a service does.
func (o *ClusterView) hasVersions() bool {
	return slices.ContainsFunc(o.Nodes, func(n NodeView) bool {
		return n.Status != nil && n.Status.Program > 0
	})
}

// mixedBinaries reports whether the nodes run different releases.
func (o *ClusterView) mixedBinaries() bool {
	first := ""
	return slices.ContainsFunc(o.Nodes, func(n NodeView) bool {
		if n.Status == nil {
			return false
		}
		if first == "" {
			first = n.Status.Version
		}
		return n.Status.Version != first
	})
}

// formatUpgrade returns one line for each thing that blocks a service's upgrade, or "".
func (o *ClusterView) formatUpgrade() string {
	lines := o.formatOutdated()
	if best := o.BestStatus(); best != nil && best.Held {
		lines += "\nupgrade: on hold, so nodes can be rolled back to the previous release; run " +
			"`drystone settings set " + cli.HoldUpgrades + " false` to activate a new release"
	}
	return strings.TrimPrefix(lines, "\n")
}

// formatOutdated returns a line that names the nodes with an older release, or "".
func (o *ClusterView) formatOutdated() string {
	newest, old := 0, []uint64(nil)
	for _, n := range o.Nodes {
		if n.Status != nil {
			newest = max(newest, n.Status.Program)
		}
	}
	for _, n := range o.Nodes {
		if n.Status != nil && n.Status.Program < newest {
			old = append(old, n.ID)
		}
	}
	if best := o.BestStatus(); len(old) == 0 && best != nil && best.Lacks != "" {
		return "upgrade: " + best.Lacks + ", so clients cannot use that feature yet"
	}
	if len(old) == 0 {
		return ""
	}
	if best := o.BestStatus(); best != nil && best.State == newest {
		return fmt.Sprintf("upgrade: version %d is active, but the release on %s does not support it",
			newest, words.Nodes(old))
	}
	return fmt.Sprintf("upgrade: version %d becomes active once all members support it; waiting "+
		"for a newer release on %s", newest, words.Nodes(old))
}
