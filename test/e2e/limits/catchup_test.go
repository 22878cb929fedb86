package limits

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	catchUpMB    = flag.Int("catchup.mb", 24, "log that TestLogCatchUp feeds a follower, in MB")
	catchUpValue = flag.Int("catchup.kb", 64, "size of the values in it, in KiB")
	catchUpRuns  = flag.Int("catchup.runs", 1, "times that TestLogCatchUp does so")
)

// TestLogCatchUp: a follower that was away gets a large part of the log while writes go on.
// Meanwhile no node takes the leader for dead.
func TestLogCatchUp(t *testing.T) {
	c := proc.Start(t, proc.Options{Flags: []string{
		"--trailing-bytes", "8GiB", "--snapshot-bytes", "8GiB", "--snapshot-entries", "1000000000",
	}})
	for run := range *catchUpRuns {
		leader := c.WaitLeader()
		away := c.Followers()[run%2]
		away.Kill()
		e2e.Fill(t, leader.URL(), "bulk", *catchUpMB<<20, *catchUpValue<<10)
		w := e2e.StartWriters("paced", 5*time.Millisecond, leader.URL(), leader.URL(), leader.URL())
		w.Await(t, 300)
		before, at := w.Lap(), e2e.NodeStatus(t, leader)
		began := time.Now()
		away.Start()
		away.WaitStatus("the log", func(s api.Status) bool { return s.Applied >= at.Commit })
		took := time.Since(began)
		meanwhile, after := w.Lap(), e2e.NodeStatus(t, c.WaitLeader())
		w.End()
		t.Logf("run %d: %d MB of log in %v; term %d before, %d after", run, *catchUpMB,
			took.Round(time.Millisecond), at.Term, after.Term)
		t.Logf("writes before: %v", before)
		t.Logf("meanwhile:     %v; p99 is %.1f times", meanwhile,
			ratio(meanwhile.Quantile(990), before.Quantile(990)))
		if after.Term != at.Term {
			t.Errorf("an election fell into the catch-up: term %d, then %d", at.Term, after.Term)
		}
		if meanwhile.Failed > 0 {
			t.Errorf("%d writes failed", meanwhile.Failed)
		}
		e2e.WaitEqual(t, c.URLs())
		if strings.Contains(away.Log(), "restored a snapshot") {
			t.Errorf("it came back by a snapshot, not by the log:\n%s", away.Log())
		}
	}
}

// ratio returns how many times longer something takes now.
func ratio(now, before time.Duration) float64 { return float64(now) / float64(max(before, 1)) }
