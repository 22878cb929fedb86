// Package framework tests the public package drystone, with clusters in this process and with the
// services of earlier releases in testdata.
package framework

import (
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/proxy"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
)

// wiring is how the nodes of a cluster are connected.
type wiring int

const (
	// onPipes is for a test in localcluster.InBubble.
	onPipes wiring = iota
	// onTCP is for a test that needs real time, and is not about elections. The leader is stable.
	onTCP
	// throughProxies is onPipes with a proxy between each pair of nodes, which can inject faults.
	throughProxies
)

// stableLeader is an election timeout so long that a busy machine does not depose a leader.
const stableLeader = "--election=5s"

// opener starts the node with the index i.
type opener func(i int, o drystone.Options) (*drystone.Node, error)

// cluster is a cluster in this process. Its nodes are indexed from 0.
type cluster struct {
	*localcluster.Cluster[*drystone.Node]
	t       *testing.T
	open    opener
	options []drystone.Options
	network *pipenet.Network       // nil onTCP
	lines   map[[2]int]*proxy.Line // by sender and receiver; only throughProxies
	lifts   []func()
}

// newCluster starts size nodes for a test in localcluster.InBubble. It calls open each time that a
// node starts.
func newCluster(t *testing.T, size int, open opener) *cluster {
	t.Helper()
	return onPipes.newCluster(t, size, open)
}

func (w wiring) newCluster(t *testing.T, size int, open opener) *cluster {
	t.Helper()
	c := &cluster{t: t, open: open}
	driver := localcluster.Driver[*drystone.Node]{
		Start: func(m localcluster.Member) (*drystone.Node, error) {
			return c.open(indexOf(m.ID), connect(c.network, c.options[indexOf(m.ID)]))
		},
		Stop: func(n *drystone.Node) {
			if n != nil { // open may return nil to leave a node down
				n.Close()
			}
		},
		Status: readStatus[api.Status],
	}
	if w != onTCP {
		c.network = pipenet.New()
		driver.OnPipes = true
	}
	if w == throughProxies {
		c.lines = map[[2]int]*proxy.Line{}
		driver.Proxy = c.startProxy
	}
	c.Cluster = localcluster.New(t, size, driver)
	for _, m := range c.Members {
		o := drystone.Options{ID: m.ID, Dir: m.Dir, Peer: m.Peer}
		if w == onTCP {
			o.Flags = []string{stableLeader}
		}
		for _, other := range c.Members {
			o.Cluster = append(o.Cluster, m.Peers[other.ID])
		}
		c.options = append(c.options, o)
	}
	if w == onTCP && size > 1 {
		t.Cleanup(c.killAll)
	}
	c.StartAll()
	if w == onTCP {
		c.Leader() // on a busy machine, the first election can outlast the timeout of a call
	}
	return c
}

// killAll ends the running nodes without a leadership transfer. A leader that stops together with
// its followers would otherwise wait two election timeouts for one of them to take over.
func (c *cluster) killAll() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	for _, n := range c.Nodes {
		serverOf(n).Node().Close(ended)
	}
}

// connect returns the options for one start of a node, in which a new listener on a network
// replaces Peer. Without a network, the node uses TCP.
func connect(network *pipenet.Network, o drystone.Options) drystone.Options {
	if network != nil {
		o.Listener = network.Listen(o.Peer)
		o.Dial = network.Dial
		o.Peer = ""
	}
	return o
}

func (c *cluster) startProxy(from, to uint64, target string) string {
	dial := func(ctx context.Context) (net.Conn, error) { return c.network.Dial(ctx, target) }
	line := proxy.Serve(c.network.Listen(pipenet.NewAddress()), dial, true)
	c.t.Cleanup(line.Close)
	c.lines[[2]int{indexOf(from), indexOf(to)}] = line
	return line.Address()
}

func indexOf(id uint64) int { return int(id) - 1 }

func idsOf(indexes []int) (ids []uint64) {
	for _, i := range indexes {
		ids = append(ids, uint64(i+1))
	}
	return ids
}

func (c *cluster) node(i int) *drystone.Node { return c.Node(uint64(i + 1)) }

func (c *cluster) all() (nodes []int) {
	for i := range c.Members {
		nodes = append(nodes, i)
	}
	return nodes
}

// others returns all nodes except the given ones.
func (c *cluster) others(but ...int) []int {
	return slices.DeleteFunc(c.all(), func(i int) bool { return slices.Contains(but, i) })
}

func (c *cluster) start(nodes ...int) { c.Start(idsOf(nodes)...) }

func (c *cluster) stop(nodes ...int) { c.Stop(idsOf(nodes)...) }

// impose injects faults into the links from some nodes to others.
func (c *cluster) impose(f proxy.Faults, from, to []int) {
	if c.lines == nil {
		c.t.Fatal("only a cluster that is wired throughProxies can have faults")
	}
	for _, i := range from {
		for _, j := range to {
			if line := c.lines[[2]int{i, j}]; line != nil {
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

func (c *cluster) status(i int) client.Status { return readStatus[client.Status](c.node(i)) }

func readStatus[S api.Status | client.Status](n *drystone.Node) (s S) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = n.Read(ctx, "status", nil, &s) // the status stays zero if the node does not respond
	return s
}

// leader waits until the given nodes, or all running nodes, follow the same leader.
func (c *cluster) leader(among ...int) int {
	c.t.Helper()
	return indexOf(c.Leader(idsOf(among)...))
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
		n := c.node(rand.N(len(c.Members)))
		with := client.CallOptions{WriteOptions: client.WriteOptions{Key: key}}
		once, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		out, err = o.Call(once, n.With(with), in)
		cancel()
		if err == nil || ctx.Err() != nil {
			return out, err
		}
	}
}
