package contract

import (
	"flag"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var powerCuts = flag.Int("power.cuts", 3, "times TestAllKilled kills all nodes together")

// TestAllKilled: all nodes are killed at the same time under load. Every acknowledged push is there
// after they have restarted.
func TestAllKilled(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 3})
	l := &e2e.Load{Stack: "cut", URLs: c.URLs(), PushesPerClient: 1 << 30, Clients: 4}
	l.Start(t)
	for cut := range *powerCuts {
		acks := l.Acks.Load() + 100 + int64(cut%7)*13
		poll.Eventually(t, "more acknowledged writes", func() bool { return l.Acks.Load() >= acks })
		for _, n := range c.Nodes {
			n.Kill()
		}
		for _, n := range c.Nodes {
			n.Start()
		}
		c.WaitReady()
	}
	l.Stopping.Store(true)
	l.Running.Wait()
	e2e.WaitEqual(t, c.URLs())
	l.Verify(t, c.URLs()[0])
	t.Logf("%d cuts, %d acknowledged", *powerCuts, l.Acks.Load())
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
	e2e.Churn(t, leader, s.LastIndex, 10)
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
