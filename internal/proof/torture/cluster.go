package torture

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/node/events/recorder"
	"github.com/drystone-store/drystone/internal/node/proxy"
	"github.com/drystone-store/drystone/internal/proof/launch"
)

// cluster has the processes and the proxies between them. Each node reaches each other node through
// a proxy of its own, so that a link can fail in one direction. Clients reach each node through one
// more for each protocol.
type cluster struct {
	home  string
	nodes []*node
	peers [][]*proxy.Line // from, to; nil from a node to itself
	front []*proxy.Line   // HTTP clients to a node
	resp  []*proxy.Line   // clients of the Redis protocol to a node
	noted string          // why no node has a small disk; "" if some have one

	voters  int            // the first nodes; the others are non-voters
	routers []net.Listener // by node; none without non-voters

	mu    sync.Mutex
	ended []ending // nodes that ended by themselves
}

// ending is the end of a process that no fault caused.
type ending struct {
	node *node
	how  string
	at   time.Time
}

// layOut prepares everything, and starts no process.
func layOut(o *Options, home string) (c *cluster, err error) {
	c = &cluster{home: home, voters: o.Nodes - o.NonVoters}
	defer func() {
		if err != nil {
			c.close()
		}
	}()
	starter := process.NewStarter()
	for i := range o.Nodes {
		n := &node{binary: o.Binary, onEnd: c.endedByItself}
		if n.Node, err = launch.NewNode(starter, home, uint64(i+1)); err != nil {
			return c, err
		}
		c.nodes = append(c.nodes, n)
	}
	if err := c.connect(); err != nil {
		return c, err
	}
	c.mountSmallDisks(starter, o.NonVoters+(c.voters-1)/2)
	for i, n := range c.nodes {
		n.args = c.serveArgs(i, o.Engine)
	}
	return c, nil
}

// connect opens all proxies.
func (c *cluster) connect() error {
	for from := range c.nodes {
		c.peers = append(c.peers, make([]*proxy.Line, len(c.nodes)))
		for to, n := range c.nodes {
			if from == to {
				continue
			}
			line, err := proxy.Listen(n.Peer, true)
			if err != nil {
				return err
			}
			c.peers[from][to] = line
		}
	}
	for _, n := range c.nodes {
		line, err := proxy.Listen(n.HTTP, false)
		if err != nil {
			return err
		}
		c.front = append(c.front, line)
		if line, err = proxy.Listen(n.RESP, false); err != nil {
			return err
		}
		c.resp = append(c.resp, line)
	}
	for to := 0; to < len(c.nodes) && c.voters < len(c.nodes); to++ {
		router, err := c.listenRouter(to)
		if err != nil {
			return err
		}
		c.routers = append(c.routers, router)
	}
	return nil
}

// mountSmallDisks gives the last count nodes a small disk each. They include less than a majority
// of the voters, so that the others can go on.
func (c *cluster) mountSmallDisks(starter process.Starter, count int) {
	if count == 0 {
		c.noted = "this fault needs at least 3 nodes, so that a majority still has disk space"
		return
	}
	err := apart(starter)
	for _, n := range c.nodes[len(c.nodes)-count:] {
		if err != nil {
			break
		}
		var d *smallDisk
		if d, err = mountSmall(starter, filepath.Join(c.home, fmt.Sprintf("disk-%d", n.ID))); err == nil {
			n.disk, n.Dir = d, filepath.Join(d.path, "data")
		}
	}
	if err != nil {
		c.noted = "this fault needs permission to mount a tmpfs: " + err.Error()
	}
}

// serveArgs returns the flags of a node. Its limits are small, so that a run sees many segments,
// snapshots and snapshot transfers.
func (c *cluster) serveArgs(i int, engine string) []string {
	var members []string
	for j, n := range c.nodes[:c.voters] {
		address := n.Peer
		if line := c.peers[i][j]; line != nil {
			address = line.Address()
		}
		members = append(members, fmt.Sprintf("%d=%s", n.ID, address))
	}
	n := c.nodes[i]
	args := n.ServeArgs(
		"--cluster", strings.Join(members, ","), "--resp", n.RESP, "--engine", engine,
		"--segment-bytes", "64KiB", "--trailing-bytes", "4KiB", "--snapshot-entries", "100",
		"--request-retention", "2m",
		"--resp-wait", "0", // an error states an outcome that can be checked, and a close does not
	)
	if c.routers != nil {
		args = append(args, "--peer", n.Peer, "--advertise-peer", c.routers[i].Addr().String())
	}
	if i >= c.voters {
		args = append(args, "--join", "--non-voter")
	}
	return args
}

func (c *cluster) endedByItself(n *node, how string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = append(c.ended, ending{n, how, time.Now()})
}

// takeEnded returns the ends since the last call.
func (c *cluster) takeEnded() []ending {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := c.ended
	c.ended = nil
	return all
}

// start starts every node.
func (c *cluster) start() error {
	for _, n := range c.nodes {
		if err := n.start(); err != nil {
			return err
		}
	}
	return nil
}

// finish ends every process, for good.
func (c *cluster) finish() {
	for _, n := range c.nodes {
		n.finish()
	}
}

// close ends every process and line.
func (c *cluster) close() {
	c.finish()
	for _, line := range c.lines() {
		line.Close()
	}
	for _, router := range c.routers {
		router.Close()
	}
}

// keep copies the data of small disks to where the data of the other nodes is.
func (c *cluster) keep() error {
	var failed error
	for _, n := range c.nodes {
		failed = errors.Join(failed, n.keep(c.home))
	}
	return failed
}

// lines returns all proxies.
func (c *cluster) lines() []*proxy.Line { return slices.Concat(c.front, c.resp, c.peerLines()) }

// peerLines returns the proxies between nodes.
func (c *cluster) peerLines() (all []*proxy.Line) {
	for _, from := range c.peers {
		for _, line := range from {
			if line != nil {
				all = append(all, line)
			}
		}
	}
	return all
}

// settle waits until all nodes have applied the same entries and none has anything left to do. If
// that takes longer than patience, it returns what is wrong, otherwise "".
func (c *cluster) settle(ctx context.Context, w *watch, patience time.Duration) string {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	again := time.NewTicker(50 * time.Millisecond)
	defer again.Stop()
	for {
		views := w.look(ctx)
		equal := true
		for _, v := range views {
			equal = equal && v.ok && v.LeaderID != 0 && v.Applied == views[0].Applied &&
				v.LastIndex == views[0].LastIndex && v.Applied == v.LastIndex
		}
		if equal {
			for i, v := range views {
				if v.StateHash != views[0].StateHash {
					return fmt.Sprintf("node %d and node 1 have both applied entry %d but have different state "+
						"hashes: %s and %s", i+1, v.Applied, v.StateHash, views[0].StateHash)
				}
			}
			return ""
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			return fmt.Sprintf("the nodes did not converge within %v of the last fault: %s",
				patience, viewWords(views))
		}
	}
}

func viewWords(views []view) string {
	var all []string
	for i, v := range views {
		if !v.ok {
			all = append(all, fmt.Sprintf("node %d does not respond", i+1))
			continue
		}
		all = append(all, fmt.Sprintf("node %d is %s in term %d, has applied %d of %d entries, its "+
			"leader is node %d, health %s: %s",
			i+1, v.Role, v.Term, v.Applied, v.LastIndex, v.LeaderID, v.Health, v.Reason))
	}
	return strings.Join(all, "; ")
}

// record writes what the nodes do to a file; "" does not.
func (c *cluster) record(path string) (*recorder.Recorder, error) {
	if path == "" {
		return nil, nil
	}
	var nodes []uint64
	var addresses []string
	for _, n := range c.nodes {
		nodes, addresses = append(nodes, n.ID), append(addresses, n.HTTP)
	}
	return recorder.Start(path, "torture", nodes, addresses)
}
