package sim

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// fitToVote is the property that a learner becomes a voter only if it can help a write. Its disk
// has the data, however few entries hold that data, and it has space for more.
const fitToVote = "Fit To Vote"

// copiedWithin is how long ago an entry that a new voter lacks may have been committed. It allows
// for a leader's clock at half speed.
const copiedWithin = 10 * second

var markFullLearner = newMark("full learner") // it has told the leader that it takes no writes

// mayGetSmallDisk may give a new machine a disk that is smaller than the leader's data directory,
// as if its volume were not mounted. The disk may lack space for a start, for the data, or only for
// further writes.
func (h *server) mayGetSmallDisk() {
	w, l := h.world, h.world.leader()
	r := random{w.Options.Seed<<36 + uint64(h.index)}
	if !w.plan.smallDisks || w.healing || l == nil || r.below(2) == 0 ||
		!w.strikes(faultNames[faultFull]) {
		return
	}
	w.faults[faultFull]++
	mem, size := h.mem, r.between(l.mem.Used()/4, l.mem.Used())
	mem.SetQuota(size)
	w.trace.line(h, "has a disk of only %d bytes", size)
	w.disturb(r.between(5*second, 60*second), func() {
		mem.SetQuota(0)
		w.trace.line(h, "gets a larger disk")
	})
}

// recordSpace records the space in a report that arrives from a directory. It ignores all other
// messages.
func (h *server) recordSpace(from *record, m api.PeerMessage) {
	report, isReport := m.(api.ReadAsk)
	if !isReport {
		return
	}
	if h.seen.isFull == nil {
		h.seen.isFull = map[*record]bool{}
	}
	isFull := report.Space >= api.SpaceLow
	h.seen.isFull[from] = isFull
	h.world.reachIf(isFull && !h.seen.status.Members.IsVoter(from.node), markFullLearner)
}

// hasSpace reports whether a directory takes writes, by the last report that has reached this node.
func (h *server) hasSpace(r *record) bool {
	if r == h.record {
		return h.events.Space < api.SpaceLow
	}
	return !h.seen.isFull[r]
}

// checkFitToVote checks each new voter in the configuration f, which the leader h appends at an
// index. A full learner may join voters that refuse writes themselves.
func (c *checker) checkFitToVote(h *server, f *configuration, at raft.Index) {
	before := c.inForce(&h.record.handed)
	for _, id := range f.All() {
		if !f.IsVoter(id) || before.IsVoter(id) {
			continue
		}
		r := c.directory(f, id)
		needed := max(c.admissionOf(r, id), c.lastOldEntry(h))
		switch {
		case needed > 0 && !r.durable.holds(needed, c.committed[needed-1].term):
			h.fail(fitToVote, "makes n%d a voter at entry %d, whose disk ends at entry %d and lacks the "+
				"committed entry %d", id, at, r.durable.last(), needed)
		case !h.hasSpace(r) && c.agree(before, h.hasSpace):
			h.fail(fitToVote, "makes n%d a voter at entry %d, which unlike the other voters has no space "+
				"for writes", id, at)
		}
	}
}

// admissionOf returns the index of the committed entry that has made a directory a member, or 0.
func (c *checker) admissionOf(r *record, id raft.NodeID) raft.Index {
	for _, d := range c.decided {
		if c.directory(d.configuration, id) == r {
			return d.index
		}
	}
	return 0
}

// lastOldEntry returns the last entry of a leader that was committed at least copiedWithin ago. It
// returns 0 if the leader has been paused since then, and so could not notice the time.
func (c *checker) lastOldEntry(h *server) raft.Index {
	limit := c.world.now - copiedWithin
	if h.halted > limit {
		return 0
	}
	i := min(h.seen.status.Commit, raft.Index(len(c.committed)))
	for i > 0 && c.committed[i-1].at > limit {
		i--
	}
	return i
}
