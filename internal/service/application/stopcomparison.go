package application

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

// stopComparisonTimeout limits how long the comparisons delay the stop of a node.
const stopComparisonTimeout = 2 * time.Second

// CompareAtStop records comparisons that cover the writes since the last one. The next replay is
// checked against them, and a clean stop usually precedes a new release. Call it after Run has
// returned, and once the node accepts no more calls.
//
// It first compares the results of the writes, which takes no time and which a release with other
// types can check too. It then compares the whole state, unless that is known to take too long.
func (i *Instance) CompareAtStop(n Node) {
	ctx, cancel := context.WithTimeout(context.Background(), stopComparisonTimeout)
	defer cancel()
	status, _ := n.Status(ctx, 0)
	if i.verdict().state != replayPassed || status.LeaderID == 0 {
		return
	}
	c := queryComparison(ctx, n)
	mayHashState := !c.Tight && max(i.schedule.took, c.Took) < stopComparisonTimeout/2
	hasStarted := c.Writes > 0 && submitOnce(ctx, n, compareResults)
	for ctx.Err() == nil {
		c = reportHash(ctx, n, status.NodeID)
		isRecorded := hasMajority(c, status.Members)
		owesState := c.OnlyResults && mayHashState
		if isRecorded && owesState {
			hasStarted = submitOnce(ctx, n, hashReport{})
			if !hasStarted {
				return
			}
			continue
		}
		// The node that has started a comparison stays until it is recorded, because the other
		// members may need this node for their majority.
		isNeeded := owesState || c.Hashing || hasStarted && c.At != 0
		if isRecorded || !isNeeded {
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
