package node

import "context"

// AwaitStop waits until this node can stop without costing the cluster its majority. It also
// returns if waiting cannot help, or when ctx ends. The node serves as usual meanwhile. Afterwards
// the leader counts the node as unavailable, so the caller must close it.
func (n *Node) AwaitStop(ctx context.Context) {
	c := n.joined()
	if c == nil {
		return
	}
	decided := make(chan struct{})
	c.call(func() { c.host.RequestStop(func() { close(decided) }) })
	select {
	case <-decided:
	case <-c.ended:
	case <-ctx.Done():
		c.call(c.host.EndStopWait)
	}
}
