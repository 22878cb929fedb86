package main

import (
	"context"
	"errors"
	"fmt"
	"net/rpc"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/bench/zones"
	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/base/ports"
	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/proof/launch"
)

// cluster is the processes of one system, in a temporary directory.
type cluster struct {
	*options
	dir     string
	timeout time.Duration // how long await waits
	nodes   []*node       // after findLeader, the leader is the first
	worker  *node         // the worker program (package worker or queues.py), or nil
	region  *zones.Region // nil unless the nodes are in simulated zones

	wrapper     []string // a prefix for each node's command line
	clientsWait bool     // Redis clients must send waitCommands after their writes

	isWorkerUncounted bool // the reported usage leaves out the worker program
}

// node is one process. It listens only on loopback, or inside its simulated zone.
type node struct {
	*launch.Node
	control string // the address for RPCs
	command []string

	// isPostgres marks a PostgreSQL server. Its child processes do its work, and it must shut down
	// cleanly to free its shared memory.
	isPostgres bool
}

var starter = process.NewStarter()

// newCluster chooses the addresses and directories of the nodes. The caller must call close.
func newCluster(o *options, size int) (c *cluster, err error) {
	c = &cluster{options: o, timeout: 2 * time.Minute}
	controls, err := ports.Free(size)
	if err != nil {
		return nil, err
	}
	if c.dir, err = os.MkdirTemp(o.dataDir, "drystone-peers-"); err != nil {
		return nil, err
	}
	for i, port := range controls {
		n := &node{control: ports.Loopback(port)}
		if n.Node, err = launch.NewNode(starter, c.dir, uint64(i+1)); err != nil {
			c.close()
			return nil, err
		}
		c.nodes = append(c.nodes, n)
	}
	return c, nil
}

func (c *cluster) peers() (addresses []string) {
	for _, n := range c.nodes {
		addresses = append(addresses, n.Peer)
	}
	return addresses
}

// start runs the command of each node, and waits until one of them leads.
func (c *cluster) start(
	ctx context.Context, command func(*node) []string, leads func(*node) bool,
) error {
	for _, n := range c.nodes {
		n.command = slices.Concat(c.wrapper, command(n))
		if err := n.start(); err != nil {
			return err
		}
	}
	return c.findLeader(ctx, leads)
}

func (n *node) start() error { return n.Start(exec.Command(n.command[0], n.command[1:]...), nil) }

// findLeader waits for a leader, and moves it to the front.
func (c *cluster) findLeader(ctx context.Context, leads func(*node) bool) error {
	return c.await(ctx, "a leader", func() bool {
		i := slices.IndexFunc(c.nodes, leads)
		if i > 0 {
			c.nodes[0], c.nodes[i] = c.nodes[i], c.nodes[0]
		}
		return i >= 0
	})
}

// await polls a condition. It fails if a node has ended, or after the cluster's timeout.
func (c *cluster) await(ctx context.Context, what string, done func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	for !done() {
		if err := c.checkRunning(); err != nil {
			return err
		}
		if !ctxtime.Sleep(ctx, 10*time.Millisecond) {
			return fmt.Errorf("waiting for %s: %w", what, ctx.Err())
		}
	}
	return nil
}

// checkRunning returns an error if a node has exited without being killed. The error includes the
// last lines of the node's log.
func (c *cluster) checkRunning() error {
	for _, n := range c.processes() {
		if !n.Running() {
			return fmt.Errorf("node %d has ended (%s):\n%s", n.ID, process.Ending(n.Process.Wait()),
				strings.Join(n.LastLines(20), "\n"))
		}
	}
	return nil
}

func (n *node) kill() error {
	if n.isPostgres && n.Process != nil {
		n.stopPostgres()
	}
	err := n.Kill()
	n.Process = nil
	return err
}

func (c *cluster) close() {
	for _, n := range c.processes() {
		if err := n.kill(); err != nil {
			fmt.Fprintln(os.Stderr, "peers: cannot kill a node:", err)
		}
	}
	if c.region != nil {
		c.region.Close()
	}
	os.RemoveAll(c.dir)
}

// running returns the nodes that have not been killed.
func (c *cluster) running() []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.Process == nil })
}

// processes returns the running nodes, followed by the worker program if it has started.
func (c *cluster) processes() []*node {
	if c.worker == nil || c.worker.Process == nil {
		return c.running()
	}
	return append(c.running(), c.worker)
}

func (c *cluster) pids() (ids []int) {
	for _, n := range c.processes() {
		if n == c.worker && c.isWorkerUncounted {
			continue
		}
		ids = append(ids, n.Process.ID())
		if n.isPostgres || n == c.worker {
			ids = append(ids, load.Children(n.Process.ID())...)
		}
	}
	return ids
}

func (c *cluster) spec(callers int) load.Spec {
	return load.Spec{Callers: callers, WarmUp: c.warmUp, For: c.duration, Nodes: c.pids()}
}

// call calls a method of the RPC service Node, such as library.Node, in the node's process.
func (n *node) call(ctx context.Context, method string, argument, reply any) error {
	client, err := n.dial(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	defer context.AfterFunc(ctx, func() { client.Close() })()
	return client.Call("Node."+method, argument, reply)
}

// dial connects to the RPC server in the node's process. The caller must close the client.
func (n *node) dial(ctx context.Context) (*rpc.Client, error) {
	conn, err := zones.Dial(ctx, "tcp", n.control)
	if err != nil {
		return nil, err
	}
	return rpc.NewClient(conn), nil
}

// profile runs measure. With -profile, it also takes CPU profiles of the leader, a follower and the
// worker program.
func (c *cluster) profile(ctx context.Context, name string, measure func() error) error {
	if c.profileDir == "" {
		return measure()
	}
	name = strings.NewReplacer("/", "-", " ", "-").Replace(name)
	profiled := map[string]*node{"leader": c.nodes[0]}
	if len(c.nodes) > 1 {
		profiled["follower"] = c.nodes[1]
	}
	if c.worker != nil && c.worker.control != "" {
		profiled["worker"] = c.worker
	}
	for role, n := range profiled {
		path := filepath.Join(c.profileDir, name+"."+role+".prof")
		if err := n.call(ctx, "StartProfile", path, nil); err != nil {
			return fmt.Errorf("start a profile: %w", err)
		}
	}
	err := measure()
	for _, n := range profiled {
		err = errors.Join(err, n.call(ctx, "StopProfile", struct{}{}, nil))
	}
	return err
}
