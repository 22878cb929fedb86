// Package framework tests the public package drystone, with clusters in this process and with the
// services of earlier releases in testdata.
package framework

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/ports"
	"github.com/drystone-store/drystone/internal/node/proxy"
)

// cluster is a cluster in this process. Its nodes are indexed from 0. Each pair of nodes is
// connected through a proxy that can inject faults.
type cluster struct {
	t       *testing.T
	open    func(i int, o drystone.Options) (*drystone.Node, error)
	options []drystone.Options
	nodes   []atomic.Pointer[drystone.Node] // including closed ones
	lines   [][]*proxy.Line                 // from, to; nil from a node to itself
	lifts   []func()
}

// newCluster starts size nodes. It calls open each time that a node starts.
func newCluster(
	t *testing.T, size int, open func(i int, o drystone.Options) (*drystone.Node, error),
) *cluster {
	t.Helper()
	free, err := ports.Free(size)
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t, open: open, nodes: make([]atomic.Pointer[drystone.Node], size)}
	for from := range size {
		o := drystone.Options{ID: uint64(from + 1), Dir: t.TempDir(), Peer: ports.Loopback(free[from])}
		c.lines = append(c.lines, make([]*proxy.Line, size))
		for to := range size {
			address := o.Peer
			if to != from {
				line, err := proxy.Listen(ports.Loopback(free[to]), true)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(line.Close)
				c.lines[from][to], address = line, line.Address()
			}
			o.Cluster = append(o.Cluster, address)
		}
		c.options = append(c.options, o)
	}
	t.Cleanup(func() { c.stop(c.all()...) })
	c.start(c.all()...)
	return c
}

func (c *cluster) node(i int) *drystone.Node { return c.nodes[i].Load() }

func (c *cluster) all() (nodes []int) {
	for i := range c.nodes {
		nodes = append(nodes, i)
	}
	return nodes
}

// others returns all nodes except the given ones.
func (c *cluster) others(but ...int) []int {
	return slices.DeleteFunc(c.all(), func(i int) bool { return slices.Contains(but, i) })
}

func (c *cluster) start(nodes ...int) {
	c.t.Helper()
	for _, i := range nodes {
		n, err := c.open(i, c.options[i])
		if err != nil {
			c.t.Fatalf("node %d: %v", i, err)
		}
		c.nodes[i].Store(n)
	}
}

// stop closes nodes concurrently. Closing a closed node does nothing.
func (c *cluster) stop(nodes ...int) {
	var closing sync.WaitGroup
	for _, i := range nodes {
		if n := c.node(i); n != nil {
			closing.Go(func() { n.Close() })
		}
	}
	closing.Wait()
}

// impose injects faults into the links from some nodes to others.
func (c *cluster) impose(f proxy.Faults, from, to []int) {
	for _, i := range from {
		for _, j := range to {
			if line := c.lines[i][j]; line != nil {
				c.lifts = append(c.lifts, line.Impose(f))
			}
		}
	}
}

// cutOff partitions the given nodes from all others.
func (c *cluster) cutOff(nodes ...int) {
	c.impose(proxy.Faults{Loss: 1}, nodes, c.others(nodes...))
	c.impose(proxy.Faults{Loss: 1}, c.others(nodes...), nodes)
}

// heal removes all injected faults.
func (c *cluster) heal() {
	for _, lift := range c.lifts {
		lift()
	}
	c.lifts = nil
}

// withoutTimeout bounds what must not wait for a timeout. A client and Node.Close wait for 10 s.
const withoutTimeout = 8 * time.Second

// until polls until done returns true, and fails the test after a minute.
func until(t *testing.T, what string, done func() bool) {
	t.Helper()
	look := time.NewTicker(5 * time.Millisecond)
	defer look.Stop()
	for end := time.Now().Add(time.Minute); !done(); <-look.C {
		if time.Now().After(end) {
			t.Fatal("waited in vain until " + what)
		}
	}
}

func (c *cluster) status(i int) (s client.Status) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = c.node(i).Read(ctx, "status", nil, &s) // the status stays zero if the node does not respond
	return s
}

// leader waits until some nodes, or all if none are named, follow the same leader.
func (c *cluster) leader(among ...int) (leader int) {
	c.t.Helper()
	if len(among) == 0 {
		among = c.all()
	}
	until(c.t, "there is a leader", func() bool {
		first := c.status(among[0])
		leader = int(first.LeaderID) - 1
		for _, i := range among[1:] {
			if s := c.status(i); s.LeaderID != first.LeaderID || s.Term != first.Term {
				return false
			}
		}
		return slices.Contains(among, leader)
	})
	return leader
}

// settle waits until all nodes have applied the same entries, and compares their state hashes.
func (c *cluster) settle() {
	c.t.Helper()
	var first client.Status
	until(c.t, "all nodes have applied the same", func() bool {
		first = c.status(0)
		equal := first.Applied > 0 && first.Applied == first.LastIndex
		for _, i := range c.others(0) {
			s := c.status(i)
			equal = equal && s.Applied == first.Applied
			if equal && s.StateHash != first.StateHash {
				c.t.Fatalf("after entry %d, node %d differs from node 0", s.Applied, i)
			}
		}
		return equal
	})
}

func within(t *testing.T, timeout time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	return ctx
}

// callUntilDone retries a call with the same idempotency key at random nodes until it succeeds.
func callUntilDone[In, Out any](
	ctx context.Context, c *cluster, o *drystone.Operation[In, Out], key string, in In,
) (out Out, err error) {
	for {
		n := c.node(rand.N(len(c.nodes)))
		with := client.CallOptions{WriteOptions: client.WriteOptions{Key: key}}
		once, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		out, err = o.Call(once, n.With(with), in)
		cancel()
		if err == nil || ctx.Err() != nil {
			return out, err
		}
	}
}
