package membership

import (
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
)

// The first node of a cluster usually forms it alone, and keeps its flags when the others join. If
// it loses its disk, it forms a new cluster, which looks healthy. The only sign is that the members
// of its former cluster keep dialing it.

const (
	// A refused member of another cluster dials this node again about every second. Its calls count
	// only once they have continued for minCallingMs, because a single call may only mean that an
	// address has just passed from one node to another.
	minCallingMs = 2000
	maxCallGapMs = 10_000
)

// foreignCalls summarizes the recent handshakes that members of another cluster have addressed to
// this node's ID.
type foreignCalls struct {
	cluster         string
	firstMs, lastMs uint64
}

// recordForeignCall records a handshake from another cluster, if this node has formed its own
// cluster alone.
func (m *Membership) recordForeignCall(now uint64, h wire.Hello) {
	id, calls := &m.identity, &m.foreignCalls
	formedAlone := id.Cluster != "" && id.Admitted == 0 && len(id.Peers) == 1
	// members.Valid checks an incarnation, but a cluster ID has the same format.
	isClusterID := h.Cluster != "" && members.Valid(h.Cluster, "")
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
