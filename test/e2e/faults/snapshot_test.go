package faults

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestSnapshotLeaderKilled: the leader is killed while it sends a snapshot. The next leader sends
// the follower what it needs.
func TestSnapshotLeaderKilled(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Flags: append([]string{"--snapshot-bytes", "1MiB"},
		e2e.ShortLogFlags...)})
	leader, away := c.WaitLeader(), c.Followers()[0]
	s := away.WaitStatus("its log", func(api.Status) bool { return true })
	away.Kill()
	value := strings.Repeat("large value ", 80<<10)
	for i := range 24 {
		url := leader.URL() + "/v1/stacks/large/push"
		if status, body, _ := e2e.Post(url, fmt.Sprint("large-", i), value); status != http.StatusOK {
			t.Fatalf("push %d: %d %s", i, status, body)
		}
	}
	e2e.Churn(t, leader, s.LastIndex, 1)
	away.Start()
	waitPart(t, away)
	leader.Kill()
	c.WaitLeader()
	away.WaitReady()
	leader.Start()
	c.WaitReady()
	e2e.WaitEqual(t, c.URLs())
	if log := away.Log(); !strings.Contains(log, "restored a snapshot") {
		t.Errorf("it came back without a snapshot:\n%s", log)
	}
}

// waitPart waits until part of a snapshot is on a node's disk.
func waitPart(t *testing.T, n *proc.Node) {
	t.Helper()
	poll.Eventually(t, fmt.Sprintf("node %d receives a snapshot", n.ID), func() bool {
		parts, err := filepath.Glob(filepath.Join(n.Dir, "snap-*.part"))
		if err != nil {
			t.Fatal(err)
		}
		return len(parts) > 0
	}, poll.Every(time.Millisecond), poll.Report(func() any { return n.Log() }))
}
