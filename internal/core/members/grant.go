package members

import (
	"cmp"
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
)

// Grant is what a directory that is let in must know to become a member.
type Grant struct {
	Cluster   string                 `json:"cluster"`
	Peers     []storage.PeerIdentity `json:"peers"` // the first members
	Admitted  uint64                 `json:"admitted"`
	Boots     uint64                 `json:"boots"` // its own come after this
	Addresses map[uint64]string      `json:"addresses"`
	Origin    storage.Origin         `json:"origin,omitzero"` // of a restored cluster

	// Node is the ID of a joiner that has asked without one.
	Node uint64 `json:"node,omitempty"`

	// Match is the last entry that the joiner has acknowledged to the leader, if it is a member
	// already.
	Match uint64 `json:"match,omitempty"`
}

// NewGrant makes a Grant of the leader's answer to a request to join, at the member that was asked.
func NewGrant(member storage.Identity, joiner uint64, r api.AdminReply) Grant {
	g := Grant{
		Cluster: member.Cluster, Peers: member.Peers, Admitted: r.Index, Origin: member.Origin,
		Boots: r.Generation * BootsPerGeneration, Addresses: map[uint64]string{},
	}
	if joiner == 0 {
		joiner = r.Node
		g.Node = r.Node
	}
	for _, m := range r.Members {
		if m.ID != joiner {
			g.Addresses[m.ID] = m.Peer
		} else if m.Match != nil {
			g.Match = *m.Match
		}
	}
	return g
}

// Enter returns the joiner's identity as a member. It must be durable before the joiner speaks as
// one.
func (g Grant) Enter(id storage.Identity) (storage.Identity, error) {
	id.Node = cmp.Or(id.Node, g.Node)
	id.Origin = g.Origin
	id = id.Form(g.Peers)
	if id.Cluster != g.Cluster {
		return id, fmt.Errorf("invalid response to the join request: cluster ID %s does not match the "+
			"ID computed from the initial members in the response",
			g.Cluster)
	}
	if id.Node == 0 || !g.sensible(id.Peers) {
		return id, fmt.Errorf("cluster %s sent an invalid response to the join request", g.Cluster)
	}
	id.Admitted, id.Boot = g.Admitted, max(id.Boot, g.Boots)+1
	return id, nil
}

// sensible says whether a node can start with this grant: it must be able to read what it makes
// durable. peers are sorted.
func (g Grant) sensible(peers []storage.PeerIdentity) bool {
	for i, p := range peers {
		if p.Node == 0 || i > 0 && p.Node == peers[i-1].Node || p.Incarnation == "" ||
			!Valid(p.Incarnation, p.Peer) {
			return false
		}
	}
	return len(peers) > 0 && validOrigin(g.Origin) && g.Boots <= MaxGeneration*BootsPerGeneration
}

// JoinRefused tells a joiner why the leader refused it.
func JoinRefused(r api.AdminReply) wire.HelloReply {
	code := wire.HelloNotNow
	switch r.Code {
	case api.CodeMemberExists:
		code = wire.HelloWiped
	case api.CodeNumberUsed:
		code = wire.HelloUsed
	case api.CodeNoSuchMember:
		code = wire.HelloNotMember
	}
	return wire.HelloReply{Code: code, Detail: r.Detail}
}
