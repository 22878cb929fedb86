package application

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

// stopComparisonTimeout limits how long a comparison delays the stop of a node. The comparison
// covers the whole state if the last hash took less than half of this time, and otherwise only the
// results of the writes.
const stopComparisonTimeout = 2 * time.Second

// CompareAtStop records a comparison that covers the writes since the last one. The next replay is
// checked against it, and a clean stop usually precedes a new release. Call it after Run has
// returned, and once the node accepts no more calls.
func (i *Instance) CompareAtStop(n Node) {
	ctx, cancel := context.WithTimeout(context.Background(), stopComparisonTimeout)
	defer cancel()
	status, _ := n.Status(ctx, 0)
	if i.verdict().state != replayPassed || status.LeaderID == 0 {
		return
	}
	c := queryComparison(ctx, n)
	hasStarted := c.Writes > 0 && submitOnce(ctx, n, i.schedule.atStop(c))
	for ctx.Err() == nil {
		c = reportHash(ctx, n, status.NodeID)
		// The node that has started the comparison stays until it is recorded, because the other
		// members may need this node for their majority.
		isNeeded := c.Hashing || hasStarted && c.At != 0
		if !isNeeded || hasMajority(c, status.Members) {
			return
		}
		select {
		case <-ctx.Done():
		case <-i.comparisonChanged:
		}
	}
}

// hasMajority reports whether a majority of the voters has reported a hash for the comparison.
func hasMajority(c comparisonStatus, members []api.MemberStatus) bool {
	voters, reports := 0, 0
	for _, member := range members {
		if !member.Voter {
			continue
		}
		voters++
		if _, hasReported := c.Told[member.ID]; hasReported {
			reports++
		}
	}
	return reports > voters/2
}
