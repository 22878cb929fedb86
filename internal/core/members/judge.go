package members

import (
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
)

// Self is what a node must know of itself to decide about a peer's hello.
type Self struct {
	Identity storage.Identity
	Asking   bool     // it asks to be let into a cluster, and belongs to none
	Listed   []uint64 // the nodes of the first start, before the cluster has formed
	Applied  *Configuration
	InForce  *Configuration // that the log puts in force; nil before it is read
	Version  uint64         // of the cluster, as applied (statemachine.Point)
}

// Check decides whether a peer may talk to this node, before a term or message of it is looked at.
func (n Self) Check(h wire.Hello) wire.HelloReply {
	id := n.Identity
	refuse := func(code wire.HelloCode, format string, args ...any) wire.HelloReply {
		return wire.HelloReply{Code: code, Detail: fmt.Sprintf(format, args...)}
	}
	if id.Node == 0 {
		return refuse(wire.HelloNotNow, "the node has not joined a cluster yet, and has no ID")
	}
	if h.To != id.Node {
		return refuse(wire.HelloWrongNode, "this is node %d, not node %d: an address in --cluster "+
			"points to the wrong node", id.Node, h.To)
	}
	if h.Node == id.Node {
		return refuse(wire.HelloWrongNode, "both nodes have ID %d: two nodes were started "+
			"with the same --id", id.Node)
	}
	if h.Node == 0 || h.Incarnation == "" || !Valid(h.Incarnation, h.Peer) {
		// This enters the roster, which every node must be able to read for ever.
		return refuse(wire.HelloVersion, "node %d sent an invalid node ID, data directory ID or peer "+
			"address in its handshake with node %d", h.Node, id.Node)
	}
	if id.Cluster == "" && n.Asking {
		return refuse(wire.HelloNotNow, "node %d has not joined a cluster yet", id.Node)
	}
	if id.Removed != "" {
		return refuse(wire.HelloNotMember, "%s", id.Removed)
	}
	if id.Cluster == "" {
		if !slices.Contains(n.Listed, h.Node) {
			return refuse(wire.HelloNotMember, "node %d is not in the --cluster list of node %d",
				h.Node, id.Node)
		}
		return wire.HelloReply{Code: wire.HelloOK}
	}
	if h.Cluster != "" && h.Cluster != id.Cluster {
		return refuse(wire.HelloOtherCluster, "cluster ID mismatch: node %d belongs to cluster %s, "+
			"but this is node %d of cluster %s", h.Node, h.Cluster, id.Node, id.Cluster)
	}
	if n.InForce != nil && !n.InForce.Speaks(h.Node, h.Incarnation) {
		return refuse(wire.HelloRemoved, "%s", replacedWords(h.Node, id.Cluster))
	}
	if h.Cluster == "" && n.Applied.admits(h) && !n.firstStart(h) {
		return refuse(wire.HelloVacant, "node %d was admitted to cluster %s, but has not received the "+
			"response to its join request: it will send the request again", h.Node, id.Cluster)
	}
	if verdict := n.Applied.Knows(h, id.Cluster); verdict.Code != wire.HelloOK {
		return verdict
	}
	return n.Outdated(h)
}

// Outdated refuses a node whose program does not know the cluster's version, and so could not read
// what the others send.
func (n Self) Outdated(h wire.Hello) wire.HelloReply {
	if h.Supports() >= n.Version {
		return wire.HelloReply{}
	}
	return wire.HelloReply{Code: wire.HelloVersion, Detail: outdated(h.Node, h.Supports(), n.Version)}
}

func outdated(node, knows, needs uint64) string {
	return fmt.Sprintf("node %d runs an older drystone that supports cluster version %d, but this "+
		"cluster is at version %d. Start node %d with the release that the other nodes run",
		node, max(1, knows),
		needs, node)
}

// firstStart says whether a founder that has formed no cluster yet can still do so: it must be able
// to meet all the others.
func (n Self) firstStart(h wire.Hello) bool {
	founder := false
	for _, p := range n.Identity.Peers {
		founder = founder || p.Node == h.Node && p.Incarnation == h.Incarnation
		if n.Applied.Dismissed(p.Node, p.Incarnation) {
			return false
		}
	}
	return founder
}
