package faults

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// churn pushes and pops until the nodes no longer have the entries that an absent node needs, and
// have taken at least so many snapshots. The state stays small, since every value is popped again.
func churn(t *testing.T, leader *proc.Node, last uint64, snapshots int) {
	t.Helper()
	var wait sync.WaitGroup
	defer wait.Wait()
	stop := make(chan struct{})
	defer close(stop)
	for c := range 4 {
		wait.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				call, body := "push", strings.Repeat("x", 100)
				if i%2 == 1 {
					call, body = "pop", ""
				}
				url := fmt.Sprintf("%s/v1/stacks/churn-%d/%s", leader.URL(), c, call)
				if status, body, _ := e2e.Post(url, "", body); status != http.StatusOK {
					t.Errorf("%s: %d %s", url, status, body)
					return
				}
			}
		})
	}
	taken, at := 0, uint64(0)
	leader.WaitStatus("a log that has forgotten", func(s api.Status) bool {
		if s.SnapshotIndex != at {
			at = s.SnapshotIndex
			taken++
		}
		return taken >= snapshots && s.FirstIndex > last+1
	})
}

// TestSnapshotCatchUp: a follower was away while the others took ten snapshots. It gets the newest
// one while the others go on.
func TestSnapshotCatchUp(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Flags: e2e.ShortLogFlags})
	before := &e2e.Load{Stack: "kept", URLs: c.URLs(), PushesPerClient: 100, Clients: 4}
	before.Start(t)
	before.Running.Wait()
	e2e.WaitEqual(t, c.URLs())
	leader, away := c.WaitLeader(), c.Followers()[0]
	s := away.WaitStatus("its log", func(api.Status) bool { return true })
	away.Kill()
	churn(t, leader, s.LastIndex, 10)
	// Writes go on while it catches up, through it too.
	l := &e2e.Load{Stack: "meanwhile", URLs: c.URLs(), PushesPerClient: 200, Clients: 4}
	l.Start(t)
	away.Start()
	away.WaitReady()
	l.Running.Wait()
	e2e.WaitEqual(t, c.URLs())
	for _, n := range c.Nodes {
		l.Verify(t, n.URL())
		before.Verify(t, n.URL())
	}
	if log := away.Log(); !strings.Contains(log, "restored a snapshot") {
		t.Errorf("it came back without a snapshot:\n%s", log)
	}
	// After a restart, it starts from the snapshot that it received.
	away.Restart()
	away.WaitReady()
	e2e.WaitEqual(t, c.URLs())
}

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
	churn(t, leader, s.LastIndex, 1)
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
