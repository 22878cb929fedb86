package operations

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

var nodeRow = regexp.MustCompile(`(?m)^\d+  `)

// TestStatusThroughOneNode runs the status command where it reaches only one follower, as behind a
// proxy: the nodes advertise HTTP addresses at which nothing listens.
func TestStatusThroughOneNode(t *testing.T) {
	t.Parallel()
	c := proc.New(t, proc.Options{})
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
			if rows := nodeRow.FindAll(out, -1); len(rows) != 3 {
				t.Fatalf("status lists %d nodes:\n%s", len(rows), out)
			}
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

// A load balancer without health checks answers 502 when it picks a node that is down.
func TestStatusRetriesAtLoadBalancer(t *testing.T) {
	t.Parallel()
	node, err := url.Parse(proc.Start(t, proc.Options{Nodes: 1}).Node(1).URL())
	if err != nil {
		t.Fatal(err)
	}
	var failNext atomic.Bool
	forward := httputil.NewSingleHostReverseProxy(node)
	balancer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if failNext.Swap(false) {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	defer balancer.Close()
	for deadline := time.Now().Add(time.Minute); ; { // a slow first attempt is not retried
		failNext.Store(true)
		out, err := exec.Command(proc.Binary(t), "status", "--endpoints", balancer.URL).CombinedOutput()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("status: %v\n%s", err, out)
		}
	}
}
