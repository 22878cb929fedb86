package membership

import (
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/storage"
)

// grant is the answer to a join request: what an admitted joiner needs to become a member.
type grant struct {
	Cluster   string                 `json:"cluster"`
	Peers     []storage.PeerIdentity `json:"peers"` // the founders
	Admitted  uint64                 `json:"admitted"`
	Boots     uint64                 `json:"boots"` // the joiner's boots must be above this
	Addresses map[uint64]string      `json:"addresses"`
	Origin    storage.Origin         `json:"origin,omitzero"` // of a restored cluster

	// Node is the ID of a joiner that has asked without one.
	Node uint64 `json:"node,omitempty"`

	// Match is the last entry that the joiner has acknowledged to the leader, if it is a member
	// already.
	Match uint64 `json:"match,omitempty"`
}

// newGrant returns the grant for the leader's reply, at the member that was asked.
func newGrant(member storage.Identity, joiner uint64, r api.AdminReply) grant {
	g := grant{
		Cluster: member.Cluster, Peers: member.Peers, Admitted: r.Index, Origin: member.Origin,
		Boots: r.Generation * members.BootsPerGeneration, Addresses: map[uint64]string{},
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

func (g grant) encode() string {
	text, err := json.Marshal(g)
	if err != nil {
		panic("membership: " + err.Error())
	}
	return string(text)
}

// apply returns the joiner's identity as a member. It must be durable before the joiner speaks as
// one.
func (g grant) apply(id storage.Identity) (storage.Identity, error) {
	id.Node = cmp.Or(id.Node, g.Node)
	id.Origin = g.Origin
	id = id.Form(g.Peers)
	if id.Cluster != g.Cluster {
		return id, fmt.Errorf("invalid response to the join request: cluster ID %s does not match the "+
			"ID computed from the initial members in the response",
			g.Cluster)
	}
	if id.Node == 0 || !g.isValid(id.Peers) {
		return id, fmt.Errorf("cluster %s sent an invalid response to the join request", g.Cluster)
	}
	id.Admitted = g.Admitted
	id.Boot = max(id.Boot, g.Boots) + 1
	return id, nil
}

// isValid reports whether a node could read back the identity that this grant gives it. peers must
// be sorted.
func (g grant) isValid(peers []storage.PeerIdentity) bool {
	for i, p := range peers {
		if p.Node == 0 || i > 0 && p.Node == peers[i-1].Node || p.Incarnation == "" ||
			!members.Valid(p.Incarnation, p.Peer) {
			return false
		}
	}
	return len(peers) > 0 && members.ValidOrigin(g.Origin) &&
		g.Boots <= members.MaxGeneration*members.BootsPerGeneration
}
