package membership

import (
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
)

// The first node of a cluster usually forms it alone, and keeps its flags when the others join. If
// it loses its disk, it forms a new cluster, which looks healthy. The only sign is that the members
// of its former cluster keep dialing it.

const (
	// A member dials a peer that refuses it about every second. One call proves nothing: an address
	// may just have passed from one node to another.
	minCallingMs = 2000
	maxCallGapMs = 10_000
)

// foreignCalls are the recent handshakes in which members of another cluster have called this node
// by its ID.
type foreignCalls struct {
	cluster         string
	firstMs, lastMs uint64
}

// recordForeignCall records a handshake if this node has formed its cluster alone.
func (m *Membership) recordForeignCall(now uint64, h wire.Hello) {
	id, calls := &m.identity, &m.foreignCalls
	formedAlone := id.Cluster != "" && id.Admitted == 0 && len(id.Peers) == 1
	isClusterID := h.Cluster != "" && members.Valid(h.Cluster, "") // it has an incarnation's form
	if !formedAlone || h.To != id.Node || h.Cluster == id.Cluster || !isClusterID {
		return
	}
	if calls.cluster == "" || now > calls.lastMs+maxCallGapMs {
		calls.firstMs = now
	}
	calls.cluster = h.Cluster
	calls.lastMs = now
}

// callingCluster returns the ID of another cluster whose members keep calling this node, or "".
func (m *Membership) callingCluster(now uint64) string {
	calls := &m.foreignCalls
	if calls.lastMs < calls.firstMs+minCallingMs || now > calls.lastMs+maxCallGapMs {
		return ""
	}
	return calls.cluster
}
