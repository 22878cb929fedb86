package proc

import (
	"os"
	"slices"
)

// Add prepares a further node, with a number and a directory of its own, without starting it. args
// are its flags besides --id, --http, --peer and --dir.
func (c *Cluster) Add(args ...string) *Node {
	c.tb.Helper()
	n := c.addNode()
	n.args = slices.Concat(n.ServeArgs("--peer", n.Peer), args, c.options.Flags)
	return n
}

// Join starts a further node, which asks the node at a peer address to admit it.
func (c *Cluster) Join(peer string) *Node {
	c.tb.Helper()
	n := c.Add("--join", "--cluster", peer)
	n.Start()
	return n
}

// Move gives a stopped node another peer address, for its next start.
func (n *Node) Move() {
	n.tb.Helper()
	n.Peer = Loopback(FreePorts(n.tb, 1)[0])
}

// Upgrade gives a stopped node another binary, for its next start.
func (n *Node) Upgrade(binary string) { n.binary = binary }

// SetEnv replaces Options.Env for a stopped node, from its next start on.
func (n *Node) SetEnv(env ...string) { n.env = env }

// SetArgs replaces the command line of a stopped node, for a program that has no `serve`.
func (n *Node) SetArgs(args ...string) { n.args = args }

// Wipe empties the data directory of a stopped node.
func (n *Node) Wipe() {
	n.tb.Helper()
	if n.Running() {
		n.tb.Fatalf("node %d runs", n.ID)
	}
	if err := os.RemoveAll(n.Dir); err != nil {
		n.tb.Fatal(err)
	}
}
