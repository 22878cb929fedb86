package operations

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// stackLimits each let a reserve take three jobs. The rate frees the next job after 80 minutes.
var stackLimits = map[string]client.QueueLimit{
	"calls":   {Concurrency: 3},
	"reports": {Concurrency: 5, Rate: 20, Per: 24 * time.Hour},
}

// wantLimitedReserves checks that a node has stackLimits, and how many jobs a reserve of all
// jobs gets from each stack.
func wantLimitedReserves(t *testing.T, n *proc.Node, calls, reports int) {
	t.Helper()
	c := e2e.NewClient(t, proc.Timeout, n.URL())
	for name, count := range map[string]int{"calls": calls, "reports": reports} {
		limit := stackLimits[name]
		batch, err := c.ReserveMany(t.Context(), []string{name}, 100,
			client.ReserveOptions{Lease: time.Hour})
		if err != nil || len(batch.Items) != count {
			t.Errorf("a reserve gets %d jobs of %s, want %d (%v)", len(batch.Items), name, count, err)
		}
		stack, _, err := c.GetStack(t.Context(), name, client.ReadOptions{})
		if err != nil || stack.Limit != limit || stack.Size == 0 {
			t.Errorf("the stack is %+v, want waiting jobs and the limit %+v (%v)", stack, limit, err)
		}
	}
}

// TestQueueLimitInSnapshotsBackupsAndExports checks that each copy of a limited stack holds
// reserves back.
func TestQueueLimitInSnapshotsBackupsAndExports(t *testing.T) {
	t.Parallel()
	options := proc.Options{Nodes: 1, Flags: []string{"--snapshot-entries", "10"}}
	n := e2e.StartUpgraded(t, options).Node(1)
	run := func(args ...string) string {
		t.Helper()
		return e2e.WantExit(t, 0, append(args, "--endpoints", n.HTTP)...)
	}
	run("limit", "calls", "--concurrency", "3")
	run("limit", "reports", "--concurrency", "5", "--rate", "20/24h")
	for name := range stackLimits {
		run("push", name, "a", "b", "c", "d", "e", "f", "g")
	}
	wantLimitedReserves(t, n, 3, 3)

	reservedAt := e2e.NodeStatus(t, n).LastIndex
	writes := 0
	n.WaitStatus("a snapshot with the leases", func(s api.Status) bool {
		writes++
		e2e.MustCall(t, "PUT", n.URL()+"/v1/stacks/other", fmt.Sprint(writes), "")
		return s.SnapshotIndex >= reservedAt
	})
	n.Restart()
	n.WaitReady()
	wantLimitedReserves(t, n, 0, 0)

	// A restore ends all leases, but keeps the used part of a rate.
	file := filepath.Join(t.TempDir(), "file")
	run("backup", file)
	n = proc.New(t, options).Node(1)
	e2e.WantExit(t, 0, "restore", file, "--dir", n.Dir)
	n.Start()
	n.WaitReady()
	wantLimitedReserves(t, n, 3, 0)

	// An export has reserved jobs as waiting jobs, and does not have the used part of a rate.
	if err := os.WriteFile(file, []byte(run("export", "--details")), 0o600); err != nil {
		t.Fatal(err)
	}
	n = e2e.StartUpgraded(t, options).Node(1)
	run("import", file)
	wantLimitedReserves(t, n, 3, 3)
}
