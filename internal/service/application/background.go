package application

import (
	"context"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/core/api"
)

// Node is the part of a running node that Instance.Run uses.
type Node interface {
	Status(ctx context.Context, applied uint64) (api.Status, error)
	Query(ctx context.Context, query []byte, o api.ReadOptions) api.ReadResult
	Do(ctx context.Context, r api.Request) (api.Result, string)
}

const (
	// startInterval is how long a new cluster waits for all members to announce their releases,
	// before it starts without the missing ones. It is also how often a node checks for a
	// membership change, which can enable a new release's operations: the member that was removed
	// may have been the last one with the old release.
	startInterval = 2 * time.Second

	// defaultCompareInterval is how often the nodes compare their states, if there were writes.
	defaultCompareInterval = 30 * time.Second

	attemptTimeout = 10 * time.Second      // for one attempt to submit a control command
	retryBackoff   = 50 * time.Millisecond // between attempts to submit a control command
)

// Run appends this node's own commands to the log until ctx is canceled: the announcement of its
// release, a report for each panic, and the hashes of its state. The node must have loaded its
// data.
func (i *Instance) Run(ctx context.Context, n Node) {
	var wg sync.WaitGroup
	wg.Go(func() { i.reportLoop(ctx, verifiedNode{n, i}) })
	awaitCatchUp(ctx, n)
	// A snapshot from the leader, or an operator's acceptance, can change the verdict on the replay.
	for ctx.Err() == nil {
		if i.ReplayDiffers() {
			i.probeMembers(ctx, n)
		} else {
			i.compareLoop(ctx, n)
		}
	}
	wg.Wait()
}

// reportLoop announces this node's release in the log, and then appends a report for each command,
// timer run or upgrade that panics on this node.
func (i *Instance) reportLoop(ctx context.Context, n Node) {
	status, _ := n.Status(ctx, 0) // does not block for index 0
	if status.NodeID == 0 {
		status, _ = n.Status(ctx, 1) // the node has an ID once it has joined and applied an entry
	}
	Submit(ctx, n, i.App.Announcement(status.NodeID))
	// The node may next start with a release that fixes the panic, and that release needs the reports.
	// So reporting goes on for up to lastReportsTimeout after ctx ends.
	reporting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		i.panics.beginStop()
		select {
		case <-time.After(lastReportsTimeout):
			cancel()
		case <-reporting.Done():
		}
	})()
	tick := time.Tick(startInterval)
	for {
		i.panics.report(reporting, n, status.NodeID)
		select {
		case <-ctx.Done():
			i.panics.reportLast(reporting, n, status.NodeID)
			return
		case <-i.panics.added:
		case <-tick:
			Submit(ctx, n, []byte{kindStart})
		}
	}
}

// Submit appends a control command, such as a release announcement, to the log, unless the command
// would change nothing. It retries until the command is applied or ctx is canceled.
func Submit(ctx context.Context, n Node, command []byte) {
	for ctx.Err() == nil && !trySubmit(ctx, n, command) {
		ctxtime.Sleep(ctx, retryBackoff)
	}
}

// trySubmit makes one attempt to append a control command to the log. It first sends the command as
// a query, which asks whether the command is redundant, and skips the append if so.
//
// That query fails on a node whose release is too old to apply the log. So such a node appends
// nothing, not even the announcement of its release.
func trySubmit(ctx context.Context, n Node, command []byte) (done bool) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	redundant := n.Query(ctx, command, api.ReadOptions{})
	if redundant.Code != "" {
		return false
	}
	if len(redundant.Reply) > 0 && redundant.Reply[0] == 1 {
		return true
	}
	result, _ := n.Do(ctx, api.Request{Kind: api.MachineCommand, Command: command})
	return result.Outcome == api.Applied
}

// compareLoop takes part in the comparisons of the nodes' states: for each one, it appends the hash
// of this node's state to the log. It does so at once, because the node that has started the
// comparison may be waiting to stop. While the node is the leader, it also starts a comparison in
// each interval. A single node does so too, because its next replay is checked against them.
// compareLoop returns when ctx is canceled, or the node's replay is known to differ.
func (i *Instance) compareLoop(ctx context.Context, n Node) {
	// Each tick retries a report that has failed, and every second tick may start a comparison.
	ticker := time.NewTicker(i.App.CompareInterval / 2)
	defer ticker.Stop()
	for ticks := 0; !i.ReplayDiffers(); {
		isTick := false
		select {
		case <-ctx.Done():
			return
		case <-i.comparisonChanged:
		case <-ticker.C:
			isTick = true
			ticks++
		}
		status, _ := n.Status(ctx, 0)
		c := reportHash(ctx, n, status.NodeID)
		i.schedule.observe(c, time.Now())
		if isTick && ticks%2 == 0 && status.LeaderID == status.NodeID {
			if start, isDue := i.schedule.next(c, len(status.Members), time.Now()); isDue {
				submitOnce(ctx, n, start)
			}
		}
	}
}

// wakeComparisons lets the goroutine that takes part in comparisons read the current one again.
func (i *Instance) wakeComparisons() {
	select {
	case i.comparisonChanged <- struct{}{}:
	default:
	}
}

// reportHash appends this node's hash for the current comparison to the log, if that hash is ready
// and the log lacks it. It returns the progress of the comparison before that report.
func reportHash(ctx context.Context, n Node, node uint64) comparisonStatus {
	c := queryComparison(ctx, n)
	if _, hasReported := c.Told[node]; c.Hash != 0 && !hasReported {
		submitOnce(ctx, n, hashReport{node, c.At, c.Hash})
	}
	return c
}

// submitOnce makes one attempt to append a hashReport to the log, and reports whether it succeeded.
func submitOnce(ctx context.Context, n Node, r hashReport) bool {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	result, _ := n.Do(ctx, api.Request{Kind: api.MachineCommand, Command: r.command()})
	return result.Outcome == api.Applied
}

// queryComparison asks this node's state machine for the progress of the current comparison of the
// nodes' states. It returns the zero value if the query fails.
func queryComparison(ctx context.Context, n Node) (c comparisonStatus) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	result := n.Query(ctx, []byte{kindComparison}, api.ReadOptions{Consistency: api.Stale})
	if result.Code != "" || comparisonStatusType.Decode(result.Reply, &c) != nil {
		return comparisonStatus{}
	}
	return c
}
