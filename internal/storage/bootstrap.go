package storage

import (
	"fmt"
	"slices"
)

// Bootstrap collects the incarnations of all nodes of a new cluster. No node votes before it knows
// all of them. Otherwise a node whose directory is emptied meanwhile could vote twice, once in each
// incarnation.
type Bootstrap struct {
	self  uint64
	peers []PeerIdentity // by node; Incarnation is "" until the node is met
}

// NewBootstrap begins a new cluster of the given nodes and self. At first only self is met.
func NewBootstrap(self PeerIdentity, nodes []uint64) *Bootstrap {
	assert(self.Incarnation != "", "storage: a node knows its own incarnation")
	all := append(slices.Clone(nodes), self.Node)
	slices.Sort(all)
	b := &Bootstrap{self: self.Node}
	for _, node := range slices.Compact(all) {
		b.peers = append(b.peers, PeerIdentity{Node: node})
	}
	b.peers[b.find(self.Node)] = self
	return b
}

func (b *Bootstrap) find(node uint64) int {
	return slices.IndexFunc(b.peers, func(p PeerIdentity) bool { return p.Node == node })
}

// Meet notes a peer. Until the cluster is formed, a node may come back with an empty directory or
// at another address; this replaces what was noted before.
func (b *Bootstrap) Meet(p PeerIdentity) (changed bool, err error) {
	i := b.find(p.Node)
	switch {
	case i < 0:
		return false, fmt.Errorf("node %d is not in the configured cluster", p.Node)
	case p.Incarnation == "":
		return false, fmt.Errorf("node %d did not send its incarnation (the ID of its data directory)",
			p.Node)
	case b.peers[i] == p:
		return false, nil
	case p.Node == b.self:
		return false, fmt.Errorf("another node also has ID %d", p.Node)
	}
	b.peers[i] = p
	return true, nil
}

// Missing returns the nodes that were not met yet, ascending.
func (b *Bootstrap) Missing() []uint64 {
	var nodes []uint64
	for _, p := range b.peers {
		if p.Incarnation == "" {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

// Complete says whether all nodes were met.
func (b *Bootstrap) Complete() bool { return len(b.Missing()) == 0 }

// Form returns the node's identity in the new cluster. It must be durable before the node takes
// part.
func (b *Bootstrap) Form(id Identity) Identity {
	assert(b.Complete(), "storage: a cluster is formed of nodes that were met")
	assert(id.Node == b.self, "storage: a node forms its own identity")
	return id.Form(b.peers)
}
