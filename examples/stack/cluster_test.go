package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/ports"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// TestMain makes the test binary the program stack when a test runs it.
func TestMain(m *testing.M) {
	if os.Getenv("RUN_STACK") != "" {
		main()
	}
	m.Run()
}

// node is a process of the program.
type node struct {
	t       *testing.T
	address string
	args    []string
	process *exec.Cmd // nil while the node is down
}

type cluster []*node

// startCluster starts three nodes that take a snapshot every 10 entries, and delete their logs.
func startCluster(t *testing.T) cluster {
	free, err := ports.Free(6)
	if err != nil {
		t.Fatal(err)
	}
	peers := ports.Loopback(free[3]) + "," + ports.Loopback(free[4]) + "," + ports.Loopback(free[5])
	var c cluster
	for i := range 3 {
		n := &node{t: t, address: ports.Loopback(free[i])}
		n.args = []string{"-id", fmt.Sprint(i + 1), "-dir", t.TempDir(), "-http", n.address,
			"-cluster", peers, "--", "--snapshot-entries=10", "--trailing-bytes=1"}
		n.start()
		t.Cleanup(n.kill)
		c = append(c, n)
	}
	for _, n := range c { // at their first start, all must meet before one may stop
		poll.Eventually(t, "the node has a leader", func() bool { return n.status().LeaderID != 0 })
	}
	return c
}

func (n *node) start() {
	n.process = exec.Command(os.Args[0], n.args...)
	n.process.Env = append(os.Environ(), "RUN_STACK=1")
	n.process.Stderr = n.t.Output()
	if err := n.process.Start(); err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) kill() {
	if n.process != nil {
		n.process.Process.Kill()
		n.process.Wait()
		n.process = nil
	}
}

// status returns the node's status, which is empty while the node is down.
func (n *node) status() (s client.Status) {
	if r, err := http.Get("http://" + n.address + "/v1/status"); err == nil {
		defer r.Body.Close()
		json.NewDecoder(r.Body).Decode(&s)
	}
	return s
}

// killLeader kills the leader, and returns it.
func (c cluster) killLeader(t *testing.T) (leader *node) {
	poll.Eventually(t, "a node leads", func() bool {
		for _, leader = range c {
			if s := leader.status(); s.LeaderID != 0 && s.LeaderID == s.NodeID {
				return true
			}
		}
		return false
	})
	leader.kill()
	return leader
}

type response struct {
	status int
	header http.Header
	body   string
}

// send sends a request once. The status is 0 if there is no complete response.
func (n *node) send(route, body, key string) response {
	request, _ := http.NewRequest("POST", "http://"+n.address+route, strings.NewReader(body))
	request.Header.Set("Idempotency-Key", key)
	r, err := http.DefaultClient.Do(request)
	if err != nil {
		return response{}
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		return response{}
	}
	return response{r.StatusCode, r.Header, string(text)}
}

// call sends a request to node i. While a node is down or has no leader, it retries at the next.
func (c cluster) call(t *testing.T, i int, route, body, key string) (r response) {
	t.Helper()
	poll.Eventually(t, route+" has a response", func() bool {
		r = c[i%len(c)].send(route, body, key)
		i++
		return r.status != 0 && r.status < 500
	}, poll.Report(func() any { return r }))
	return r
}
