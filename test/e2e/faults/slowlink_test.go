package faults

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/node/proxy"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var slowLinkKB = flag.Int("slowlink.kb", 1500, "state that TestSlowLink transfers, in KiB")

// TestSlowLink: a follower gets its snapshot at 64 KiB/s while writes go on and the leader takes
// newer snapshots. The link breaks once. The follower needs one snapshot, and then the log.
func TestSlowLink(t *testing.T) {
	t.Parallel()
	const rate = 64 << 10
	c := proc.Start(t, proc.Options{Flags: append([]string{"--election", "3s"}, e2e.ShortLogFlags...)})
	leader, away := c.WaitLeader(), c.Followers()[0]
	left := e2e.NodeStatus(t, away)
	away.Kill()
	state := int64(*slowLinkKB) << 10
	e2e.Fill(t, leader.URL(), "state", int(state), 16<<10)
	for e2e.SnapshotBytes(leader) < state {
		e2e.Churn(t, leader, left.LastIndex, 2)
	}
	// The node moves to a new port. At its old one, the leader could find it without the slow link.
	peer := proc.Loopback(proc.FreePorts(t, 1)[0])
	link, err := proxy.Listen(peer, true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(link.Close)
	link.Impose(proxy.Faults{Rate: rate})
	w := e2e.StartWriters("light", 25*time.Millisecond, leader.URL())
	defer w.End()
	before, began := e2e.NodeStatus(t, leader), time.Now()
	away.Start("--peer", peer, "--advertise-peer", link.Address())
	pace := time.NewTicker(100 * time.Millisecond)
	defer pace.Stop()
	await := func(what string, done func() bool) {
		for ; !done(); <-pace.C {
			if time.Since(began) > proc.Timeout+3*time.Duration(state/rate)*time.Second {
				t.Fatalf("timeout while waiting for %s:\n%s\n%s", what, leader.Log(), away.Log())
			}
		}
	}
	await("half of the snapshot", func() bool { return e2e.ReceivedSnapshotBytes(away) > state/2 })
	await("a newer snapshot", func() bool {
		return e2e.NodeStatus(t, leader).SnapshotIndex > before.SnapshotIndex ||
			e2e.CountRestores(away) > 0
	})
	link.Cut()
	await("the log", func() bool {
		commit := e2e.NodeStatus(t, leader).Commit
		<-pace.C
		return e2e.NodeStatus(t, away).Applied >= commit
	})
	after := e2e.NodeStatus(t, leader)
	t.Logf("%d KiB and %d entries in %v; the leader's snapshot went from entry %d to %d",
		*slowLinkKB, after.Commit-before.Commit, time.Since(began).Round(time.Second),
		before.SnapshotIndex, after.SnapshotIndex)
	offered := map[string]bool{}
	for line := range strings.Lines(away.Log()) {
		if _, details, found := strings.Cut(line, "receiving a snapshot"); found {
			offered[details] = true
		}
	}
	if len(offered) != 1 || e2e.CountRestores(away) != 1 {
		t.Errorf("the follower needed more than one snapshot:\n%s", away.Log())
	}
}
