package sim

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

// identity checks what a node found in its directory, or has just saved there.
func (c *checker) identity(h *server) {
	r, id, wrong := h.record, &h.identity, ""
	held := c.directories[id.Incarnation]
	switch {
	case r.cluster != "" && r.incarnation != id.Incarnation:
		wrong = "incarnation changed"
	case r.cluster != "" && r.cluster != id.Cluster:
		wrong = "cluster changed"
	// The log's files know the last start that opened them. A removed node does not look at them.
	case id.Boot < r.boot && id.Removed == "":
		wrong = "boot number went back"
	case id.Cluster != "" && held != nil && held != r && held.cluster != "" && !r.rolledBack:
		wrong = "incarnation is that of another member"
	case id.Cluster != "" && c.cluster != "" && id.Cluster != c.cluster:
		wrong = "cluster is the second that one set of nodes has formed"
	}
	if id.Cluster != "" {
		first := members.ConfigurationOf(members.First(*id))
		if c.first == nil {
			c.first, c.cluster = first, id.Cluster
			for _, p := range id.Peers {
				c.known[p.Incarnation] = true
			}
		}
		if !first.Equal(c.first.Members) {
			wrong = "log begins with other members"
		}
	}
	if wrong != "" {
		h.fail("Identity", "has a directory whose %s", wrong)
	}
	if id.Cluster == "" {
		return // see announces
	}
	if !r.rolledBack {
		c.directories[id.Incarnation] = r
	}
	c.retire(r, id.Incarnation)
	r.incarnation, r.cluster = id.Incarnation, id.Cluster
}

// restored compares what a node recovered with what its disk had acknowledged. Beyond that, only
// a beginning of the write that was under way may have survived.
func (c *checker) restored(h *server, found *raft.Restored) {
	r, is := h.record, mirrorOf(found)
	had, at := r.durable.copy(), is.base
	if r.damaged { // at its end, with the term and the vote there
		had.hard = is.hard
		had.cut(max(had.base, min(had.last(), is.last())) + 1)
		r.damaged = false
	}
	// Nobody remembers what a directory was that is set back.
	held := r.rolledBack || r.rot != nil && r.mayBeLeft(&is) || r.finds(&had, &is)
	for i := 0; !held && i < len(r.pending); i++ {
		had.apply(&r.pending[i])
		held = r.finds(&had, &is)
	}
	unknown := func(e raft.Entry) bool { return !c.chain.has(&e) }
	if !held || slices.ContainsFunc(found.Entries, unknown) {
		h.fail(durability, "recovered %v, snapshot %d, log up to %d@%d; its disk had acknowledged %v, "+
			"snapshot %d, log up to %d@%d (%d writes were in flight)", is.hard, at, is.last(),
			is.lastTerm(), r.durable.hard, max(r.saved, r.durable.base), r.durable.last(),
			r.durable.lastTerm(), len(r.pending))
	}
	if at <= raft.Index(len(c.committed)) && !found.Snapshot.Members.Equal(c.configAt(at).Members) {
		h.fail(logDecides, "starts from a snapshot of entry %d with %v; the log says %v", at,
			found.Snapshot.Members, c.configAt(at).Members)
	}
	c.world.reachIf(c.inForce(&is).Joint(), markJointRestart)
	r.durable, r.handed, r.pending, r.saved = is, is.copy(), nil, min(r.saved, at)
	h.seen.applied = at
}

// finds says whether a node that had a log may have found another one.
func (r *record) finds(had, is *mirror) bool {
	// A snapshot that came from the leader is found before the log says that it begins with it.
	shipped := is.base > had.last() && is.base <= r.received && len(is.terms) == 0
	return is.base >= r.saved && (had.covers(is) || shipped && is.hard == had.hard)
}
