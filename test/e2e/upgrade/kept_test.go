package upgrade

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestKeptNamesBesideRelease09 lists queues and cancels jobs in a cluster of both releases, each of
// which leads once. After the upgrade, the names in the snapshots of 0.9 are counted and freed.
func TestKeptNamesBesideRelease09(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{
		Binary: proc.ReleasedAt(t, proc.Release09).Binary,
		Flags:  append([]string{noRepair}, e2e.ShortLogFlags...),
	})
	awaitClusterVersion(c, api.UniqueSince)
	current, old := c.Node(1), c.Node(2)
	delayed := 7
	delayJobsOfOneName(t, old, delayed)
	run := func(n *proc.Node, command string) string {
		return e2e.WantExit(t, 0, append(strings.Fields(command), "--endpoints", n.HTTP)...)
	}
	run(old, "push q v --unique kept --keep 1h")
	run(old, "pop q")
	last := e2e.NodeStatus(t, old).LastIndex
	for i := 0; e2e.NodeStatus(t, current).SnapshotIndex < last; i++ {
		e2e.MustCall(t, "PUT", old.URL()+"/v1/stacks/filler", fmt.Sprint("fill-", i), "")
	}
	e2e.Upgrade(t, current)

	wantRows := func(kept any) {
		t.Helper()
		for _, n := range c.Nodes {
			if row := queueRow(t, n, "q"); row["delayed"] != float64(delayed) || row["kept"] != kept {
				t.Errorf("node %d lists %v, want %d delayed and %v kept", n.ID, row, delayed, kept)
			}
		}
		poll.Eventually(t, "equal states", func() bool {
			return e2e.NodeStatus(t, current).StateHash == e2e.NodeStatus(t, old).StateHash
		})
	}
	const txn = `{"then":[{"do":"cancel","stack":"q","unique":"twin"},{"do":"queues"}]}`
	for _, leader := range []*proc.Node{current, old} {
		run(leader, fmt.Sprint("leader transfer ", leader.ID))
		run(leader, "cancel q --unique twin")
		key := fmt.Sprint("cancel-", leader.ID)
		reply, _ := e2e.MustCall(t, "POST", leader.URL()+"/v1/txn", key, txn)
		for _, n := range c.Nodes {
			if stored, _ := e2e.MustCall(t, "POST", n.URL()+"/v1/txn", key, txn); stored != reply {
				t.Errorf("node %d has stored %s, and the reply was %s", n.ID, stored, reply)
			}
		}
		delayed -= 2
		wantRows(nil)
	}
	wantNoFree(t, old)

	e2e.Upgrade(t, old)
	e2e.Upgrade(t, c.Node(3))
	awaitClusterVersion(c, api.ClusterVersion)
	wantRows(1.0)
	run(current, "cancel q --unique twin")
	run(current, "cancel q --unique kept --free")
	delayed = 0
	wantRows(0.0)
}

// delayJobsOfOneName pushes the job "twin" again during each of its runs, and then fails them all.
func delayJobsOfOneName(t *testing.T, n *proc.Node, count int) {
	c := e2e.NewClient(t, proc.Timeout, n.URL())
	var runs, failures client.Txn
	for range count {
		runs.Then = append(runs.Then,
			client.Fields{"do": "push", "stack": "q", "value": "v", "unique": "twin"},
			client.Fields{"do": "reserve", "stack": "q", "lease_ms": 600_000})
	}
	r, err := c.Txn(t.Context(), runs, client.WriteOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, result := range r.Results {
		if result.Lease > 0 {
			failures.Then = append(failures.Then,
				client.Fields{"do": "nack", "stack": "q", "lease": result.Lease, "delay_ms": 3_600_000})
		}
	}
	if _, err := c.Txn(t.Context(), failures, client.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
}

// wantNoFree checks that the client reports a node's refusal of free as ErrNeedsUpgrade.
func wantNoFree(t *testing.T, n *proc.Node) {
	c := e2e.NewClient(t, proc.Timeout, n.URL())
	_, cancelErr := c.CancelAndFree(t.Context(), "q", "kept", client.WriteOptions{})
	_, txnErr := c.Txn(t.Context(), client.Txn{Then: []client.Fields{
		{"do": "cancel", "stack": "q", "unique": "kept", "free": true},
	}}, client.WriteOptions{})
	for _, err := range []error{cancelErr, txnErr} {
		if !errors.Is(err, client.ErrNeedsUpgrade) || !strings.Contains(err.Error(), "version 11") {
			t.Errorf("node %d answers free with %v", n.ID, err)
		}
	}
}
