package node

import (
	"context"
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// post sends messages to a peer, unless a fault keeps them back.
func (n *Node) post(to raft.NodeID, messages []wire.Message) {
	if n.faults != nil {
		n.faults.Send(to, messages)
		return
	}
	n.deliver(to, messages)
}

func (n *Node) deliver(to raft.NodeID, messages []wire.Message) { n.peers.Send(to, messages) }

// MakesFaults says whether the node has Config.Faults.
func (n *Node) MakesFaults() bool { return n.faults != nil }

// Impose makes a fault at this node, which must have Config.Faults. a has no mistake, and is about
// this node's messages, disk or clock. The answer says why it cannot be; "": it is made.
func (n *Node) Impose(ctx context.Context, a api.Fault) (refusal string) {
	if a.Clock == 0 {
		if !n.faults.Add(a) {
			return fmt.Sprintf("the node has reached the limit of %d active faults: heal some first",
				api.MaxFaults)
		}
		return ""
	}
	m, code := n.servingMember()
	if code != "" {
		return "the node is not participating in its cluster yet"
	}
	answer := make(chan string, 1)
	if !m.call(func() { answer <- m.host.TimeOut() }) {
		return "the node is stopping"
	}
	select {
	case refusal = <-answer:
		if refusal == "" {
			n.faults.Tell(a)
		}
	case <-ctx.Done():
		refusal = "the node is too busy: it did not handle the fault in time"
	}
	return refusal
}

// Faults returns the faults of this node that last.
func (n *Node) Faults() []api.Fault { return n.faults.List() }

// Heal ends the fault with an ID at this node, or all for "", and returns what it has ended.
func (n *Node) Heal(id string) []api.Fault { return n.faults.Heal(id) }
