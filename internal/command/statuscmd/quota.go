package statuscmd

import (
	"context"
	"fmt"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
)

// logProgram is the Status.Version that a node reports if drystone.OpenLog or drystone.OpenDiskLog
// started it.
const logProgram = "log"

// formatData returns the line of `status` about the size of the data and its quota, or "" if the
// nodes report neither.
func (o *ClusterView) formatData() string {
	s := o.BestStatus()
	switch {
	case s == nil || s.Health == api.HealthBootstrapping:
		return ""
	case s.Version == logProgram && s.DataBytes == 0:
		// A node started by OpenDiskLog does not measure the size of its state, and has no quota.
		return ""
	case s.Settings.MaxDataBytes > 0:
		return fmt.Sprintf("data: %s of %s (max-data-bytes)\n", words.Size(s.DataBytes),
			words.Size(s.Settings.MaxDataBytes))
	case s.DataBytes > 0:
		return fmt.Sprintf("data: %s, with no limit (max-data-bytes is 0)\n", words.Size(s.DataBytes))
	}
	return ""
}

// QuotaWarning fetches the status of every node, and finds the node with the least memory. It
// returns a warning if quota is well above the share of that memory that data may take (see
// gateway.QuotaShare), and otherwise "".
func QuotaWarning(ctx context.Context, g *cli.Globals, quota uint64) string {
	share := g.App.API.QuotaShare()
	var smallest *api.Status
	for _, n := range observe(ctx, g).Nodes {
		if s := n.Status; s != nil && s.MemoryBytes > 0 &&
			(smallest == nil || s.MemoryBytes < smallest.MemoryBytes) {
			smallest = s
		}
	}
	if smallest == nil || !share.Exceeded(quota, smallest.MemoryBytes) {
		return ""
	}
	return fmt.Sprintf("warning: that is more than %s of the memory of node %d (%s), which "+
		"may be full before the data reaches the quota. Set at most %s, or add memory\n", share.Name,
		smallest.NodeID, words.Size(smallest.MemoryBytes), words.Size(share.Of(smallest.MemoryBytes)))
}
