package e2e

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/proc"
)

// TestStatusThroughOneNode runs the status command where it reaches only one follower, as behind a
// proxy: the nodes advertise HTTP addresses at which nothing listens.
func TestStatusThroughOneNode(t *testing.T) {
	t.Parallel()
	c := proc.New(t, steady())
	for i, port := range proc.FreePorts(t, 3) {
		c.Nodes[i].Start("--advertise-http", proc.Loopback(port))
	}
	c.WaitReady()
	leader, followers := c.WaitLeader(), c.Followers()
	expect := func(healthy bool, want string) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); ; {
			out, err := exec.Command(proc.Binary(t), "status", "--check", "--endpoints",
				followers[0].URL()).CombinedOutput()
			if (err == nil) == healthy && strings.Contains(string(out), want) {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("status --check: %v; want %q in\n%s", err, want, out)
			}
		}
	}
	expect(true, "3 of 3 voters available")
	followers[1].Pause() // still connected, so only the leader notices
	expect(false, "unreachable; 2 of 3 voters available")
	followers[1].Resume()
	expect(true, "3 of 3 voters available")
	followers[1].Kill()
	leader.Kill()
	expect(false, "no_leader: 1 of 3 voters available")
}
