package upgrade

import (
	"fmt"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestVersion13BesideRelease11 takes a cluster with partly used buckets to this build with the
// hold, back to release 0.11, and then forward for good. The buckets keep their tokens throughout.
// In version 12, a changed rate begins a full bucket. In version 13, it inherits the tokens that
// are left, as far as they fit.
func TestVersion13BesideRelease11(t *testing.T) {
	t.Parallel()
	// The buckets of these daily rates hold 11, 6 and 2 tokens. None gets a token back within 15
	// minutes.
	const firstRate, lowerRate, lowestRate = 100, 50, 10
	const firstBurst, lowerBurst, lowestBurst = 11, 6, 2
	const tokensLeft = 4
	released := proc.ReleasedAt(t, proc.Release11).Binary
	c := proc.Start(t, proc.Options{
		Binary: released, Flags: append([]string{noRepair}, e2e.ShortLogFlags...),
	})
	awaitClusterVersion(c, 12)

	setRate := func(n *proc.Node, stack string, rate int) {
		post(t, e2e.Route(n, "stacks", stack)+"/limit",
			map[string]any{"rate": rate, "per_ms": dayMs}, new(any))
	}
	// Only deliveries reveal a bucket's tokens, so each check uses up a stack of its own.
	created := 0
	newStack := func(n *proc.Node) string {
		created++
		stack := fmt.Sprint("limited-", created)
		post(t, e2e.Route(n, "stacks", stack)+"/push",
			map[string]any{"values": slices.Repeat([]string{"job"}, 30)}, new(any))
		setRate(n, stack, firstRate)
		post(t, n.URL()+"/v1/reserve", map[string]any{
			"stacks": []string{stack}, "count": firstBurst - tokensLeft, "lease_ms": dayMs,
		}, new(any))
		return stack
	}
	// restartAll restarts the nodes one by one, and lets each lead. After each restart, it calls
	// check for every node, with a stack from before the first restart.
	restartAll := func(check func(n *proc.Node, stack string), binary string, flags ...string) {
		var stacks []string
		for range len(c.Nodes) * len(c.Nodes) {
			stacks = append(stacks, newStack(c.Node(1)))
		}
		awaitSnapshots(t, c)
		for _, restarted := range c.Nodes {
			e2e.RestartAs(restarted, binary, flags...)
			e2e.WantExit(t, 0, "leader", "transfer", fmt.Sprint(restarted.ID), "--endpoints",
				restarted.HTTP)
			for _, n := range c.Nodes {
				check(n, stacks[0])
				stacks = stacks[1:]
			}
			e2e.WaitEqual(t, c.URLs())
		}
	}
	wantTokensKept := func(n *proc.Node, stack string) {
		wantLimit(t, n, stack, recordedLimit{0, firstRate, dayMs})
		wantDeliveries(t, n, stack, tokensLeft)
	}
	wantVersion12 := func(n *proc.Node, stack string) {
		wantTokensKept(n, stack)
		setRate(n, stack, lowerRate)
		wantDeliveries(t, n, stack, lowerBurst)
	}
	emptied, partlyUsed, tooFull := newStack(c.Node(1)), newStack(c.Node(2)), newStack(c.Node(3))

	restartAll(wantVersion12, proc.Binary(t), holdFlag)
	awaitClusterVersion(c, 12)
	restartAll(wantVersion12, released)
	awaitClusterVersion(c, 12)
	restartAll(wantTokensKept, proc.Binary(t))
	awaitClusterVersion(c, api.ClusterVersion)

	wantTokensKept(c.Node(1), emptied)
	setRate(c.Node(1), emptied, lowerRate)
	wantDeliveries(t, c.Node(1), emptied, 0)
	setRate(c.Node(2), partlyUsed, lowerRate)
	wantDeliveries(t, c.Node(2), partlyUsed, tokensLeft)
	setRate(c.Node(3), tooFull, lowestRate)
	wantDeliveries(t, c.Node(3), tooFull, lowestBurst)
	e2e.WaitEqual(t, c.URLs())
}

// awaitSnapshots writes until the snapshot of each node has the present state.
func awaitSnapshots(t *testing.T, c *proc.Cluster) {
	last := e2e.NodeStatus(t, c.WaitLeader()).LastIndex
	for _, n := range c.Nodes {
		for !t.Failed() && e2e.NodeStatus(t, n).SnapshotIndex < last {
			post(t, n.URL()+"/v1/kv/filler/incr", map[string]any{"by": 1}, new(any))
		}
	}
}
