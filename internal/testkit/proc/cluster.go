package proc

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/launch"
)

// Unless a test passes --election, its nodes get localcluster.StableElection by this variable, so
// that a busy machine does not cause an election.
const ElectionVariable = "DRYSTONE_ELECTION"

// DefaultElection is the product's own election timeout, for a test that is about elections.
const DefaultElection = "300ms"

// Options are for a cluster of processes. The zero value is a cluster of three nodes with a stable
// leader, and otherwise with default flags.
type Options struct {
	Nodes  int      // 0: 3
	Flags  []string // further flags of `drystone serve`, for every node
	Env    []string // further environment variables
	Dir    string   // for data and logs; "": a temporary directory of the test
	Binary string   // "": Binary(tb)
	RESP   bool     // the nodes serve the Redis protocol too
}

// Cluster is a cluster of processes on this machine. It is not safe for concurrent use.
type Cluster struct {
	Nodes   []*Node
	tb      testing.TB
	options Options
}

// New prepares a cluster without starting a process. All its processes end with the test.
func New(tb testing.TB, o Options) *Cluster {
	tb.Helper()
	if o.Nodes == 0 {
		o.Nodes = 3
	}
	if o.Dir == "" {
		o.Dir = tb.TempDir()
	}
	if o.Binary == "" {
		o.Binary = Binary(tb)
	}
	c := &Cluster{tb: tb, options: o}
	var members []string
	for range o.Nodes {
		members = append(members, "http://"+c.addNode().Peer)
	}
	for _, n := range c.Nodes {
		n.args = append(n.ServeArgs("--cluster", strings.Join(members, ",")), o.Flags...)
		if o.RESP {
			n.args = append(n.args, "--resp", n.RESP)
		}
	}
	return c
}

// addNode adds a node with the next ID, which has no arguments yet.
func (c *Cluster) addNode() *Node {
	c.tb.Helper()
	place, err := launch.NewNode(starter, c.options.Dir, uint64(len(c.Nodes)+1))
	if err != nil {
		c.tb.Fatal(err)
	}
	n := &Node{Node: place, tb: c.tb, binary: c.options.Binary, env: c.options.Env}
	c.tb.Cleanup(n.end)
	c.Nodes = append(c.Nodes, n)
	return n
}

// Start starts all nodes of a new cluster and waits until each is ready.
func Start(tb testing.TB, o Options) *Cluster {
	tb.Helper()
	c := New(tb, o)
	for _, n := range c.Nodes {
		n.Start()
	}
	c.WaitReady()
	return c
}

// Node returns the node with a number, from 1.
func (c *Cluster) Node(id uint64) *Node { return c.Nodes[id-1] }

// URLs returns those of all nodes.
func (c *Cluster) URLs() []string {
	var urls []string
	for _, n := range c.Nodes {
		urls = append(urls, n.URL())
	}
	return urls
}

// WaitReady waits until every running node knows a leader and has caught up. Don't call it while a
// node is paused.
func (c *Cluster) WaitReady() {
	c.tb.Helper()
	for _, n := range c.Nodes {
		if n.Running() {
			n.WaitReady()
		}
	}
}

// WaitLeader waits until a node says that it is the leader, and returns the one with the highest
// term. It does not ask paused nodes.
func (c *Cluster) WaitLeader() *Node {
	c.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	again := time.NewTicker(poll)
	defer again.Stop()
	for {
		leader, seen := c.leader(ctx)
		if leader != nil {
			return leader
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			c.tb.Fatalf("no leader: %s", seen)
		}
	}
}

func (c *Cluster) leader(ctx context.Context) (leader *Node, seen string) {
	var term uint64
	for _, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		attempt, end := context.WithTimeout(ctx, 500*time.Millisecond)
		s, err := n.Status(attempt)
		end()
		seen += fmt.Sprintf("node %d: %s of term %d, %s (%v); ", n.ID, s.Role, s.Term, s.Reason, err)
		if err == nil && s.Role == "leader" && s.Term > term {
			leader, term = n, s.Term
		}
	}
	return leader, seen
}

// Followers returns the running nodes that are not the leader.
func (c *Cluster) Followers() []*Node {
	c.tb.Helper()
	leader := c.WaitLeader()
	var out []*Node
	for _, n := range c.Nodes {
		if n != leader && n.Running() {
			out = append(out, n)
		}
	}
	return out
}
