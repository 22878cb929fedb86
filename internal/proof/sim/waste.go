package sim

import (
	"github.com/drystone-store/drystone/raft"
)

// boundedWaste is the property that a follower costs its leader little while it makes no progress.
// The leader may send it each entry and each commit index once. Anything sent again is a repeat.
// The leader may repeat two windows of MaxInflight messages. Each heartbeat reply allows two more
// AppendEntries, with as many bytes in total as the largest message had.
//
// A lost, duplicated or reordered message justifies further repeats, so it restarts the count.
const boundedWaste = "Bounded Waste"

const (
	repeatedWindows     = 2
	repeatedProbes      = 8 // further repeats allowed, for AppendEntries without entries
	repeatsPerHeartbeat = 2
)

var markEntriesDelayed = newMark("entries delayed") // a follower with a hung applier dropped them

// waste counts the repeats that a leader has sent to one follower since its last progress.
type waste struct {
	term         raft.Term
	directory    *record    // the follower's; a new directory begins with an empty log
	acknowledged raft.Index // the highest index that the follower has acknowledged
	refused      raft.Index // the lowest index that it has refused; 0: none

	sentIndex    raft.Index // the highest index of the entries that were sent
	sentCommit   raft.Index // the highest commit index that was sent
	messageBytes int        // the bytes of the entries in the largest message

	messages int // repeated messages, minus the allowance for heartbeat replies
	bytes    int // bytes of repeated entries, minus their allowance

	creditedAt int64 // when the last heartbeat reply arrived
}

func (x *waste) restart() {
	x.messages = min(0, x.messages)
	x.bytes = min(0, x.bytes)
}

// creditHeartbeat lets the leader repeat a few more messages and bytes, because it has got a
// heartbeat reply. Unused allowance from an earlier time expires. Allowances within one loop turn
// add up, because the leader gets all replies of a turn before it sends anything.
func (x *waste) creditHeartbeat(now int64) {
	if now > x.creditedAt {
		x.messages = max(0, x.messages)
		x.bytes = max(0, x.bytes)
	}
	x.creditedAt = now
	x.messages -= repeatsPerHeartbeat
	x.bytes -= x.messageBytes
}

// wasteFor returns the count of the repeated messages that h has sent to the follower id. A newer
// term begins a new count.
func (h *server) wasteFor(id raft.NodeID, term raft.Term) *waste {
	if h.wastes == nil {
		h.wastes = map[raft.NodeID]*waste{}
	}
	if x := h.wastes[id]; x == nil || x.term < term {
		h.wastes[id] = &waste{term: term}
	}
	return h.wastes[id]
}

// excuseWaste restarts the count of repeated messages to a follower, after a fault of the network.
func (h *server) excuseWaste(id raft.NodeID) {
	if x := h.wastes[id]; x != nil {
		x.restart()
	}
}

func (c *conn) excuseWaste() {
	c.from.excuseWaste(c.to.id)
	c.to.excuseWaste(c.from.id)
}

func (e watched) Unreachable(id raft.NodeID) {
	e.node.excuseWaste(id)
	e.Engine.Unreachable(id)
}

// creditReply updates the count of repeated messages for a follower's reply that the engine is
// about to get. A heartbeat reply allows a few more repeats, and a reply that shows progress
// restarts the count. A refusal is progress if it moves the search for the last matching entry
// further back.
func (h *server) creditReply(m *raft.Message) {
	if !isReplyToLeader(m) {
		return
	}
	// A reply of a later term must not begin a new count. The messages that earlier replies have
	// caused in the same turn are still to be sent, and need their allowance.
	if s := h.core.Status(); s.Role != raft.Leader || s.Hard.CurrentTerm != m.Term {
		return
	}
	x := h.wasteFor(m.From, m.Term)
	switch reply := m.Body.(type) {
	case raft.HeartbeatReply:
		x.creditHeartbeat(h.world.now)
	case raft.AppendReply:
		if reply.Success && reply.MatchIndex > x.acknowledged {
			x.acknowledged = reply.MatchIndex
			x.restart()
		}
		if !reply.Success && (x.refused == 0 || reply.PrevLogIndex < x.refused) {
			x.refused = reply.PrevLogIndex
			x.restart()
		}
	}
}

func isReplyToLeader(m *raft.Message) bool {
	switch m.Body.(type) {
	case raft.HeartbeatReply, raft.AppendReply:
		return true
	}
	return false
}

// checkWaste counts an AppendEntries that a node sends on a connection, and fails the run if the
// repeats exceed the allowance.
func (c *conn) checkWaste(m *raft.Message) {
	h, w := c.from, c.from.world
	a, isAppend := m.Body.(raft.AppendEntries)
	if !isAppend || w.mayBeReordered() {
		return
	}
	x := h.wasteFor(m.To, m.Term)
	if x.directory != c.to.record {
		x.directory = c.to.record
		x.acknowledged = 0
		x.refused = 0
		x.sentIndex = 0
	}
	x.count(&a)
	w.reachIf(len(a.Entries) > 0 && c.to.delaysEntries(), markEntriesDelayed)
	allowed := repeatedWindows*w.plan.raft.MaxInflight + repeatedProbes
	if x.messages > allowed || x.bytes > allowed*x.messageBytes {
		h.fail(boundedWaste, "has repeated %d messages and %d bytes beyond the allowance for "+
			"heartbeats, while n%d has stayed at entry %d", x.messages, x.bytes, m.To, x.acknowledged)
	}
}

// mayBeReordered reports whether a leader may be getting replies to reordered messages. In a run
// that reorders, this includes the first second of the liveness phase, in which followers still
// refuse messages that were in flight when it began.
func (w *world) mayBeReordered() bool {
	return w.plan.reorder && (!w.healing || w.now-w.healed < second)
}

func (x *waste) count(a *raft.AppendEntries) {
	isRepeat := a.LeaderCommit <= x.sentCommit
	x.sentCommit = max(x.sentCommit, a.LeaderCommit)
	bytes := 0
	for _, e := range a.Entries {
		bytes += len(e.Data)
		if e.Index <= x.sentIndex {
			x.bytes += len(e.Data)
			continue
		}
		x.sentIndex = e.Index
		isRepeat = false
	}
	x.messageBytes = max(x.messageBytes, bytes)
	if isRepeat {
		x.messages++
	}
}

// delaysEntries reports whether a node drops incoming entries because its applier hangs. A real
// node does so once its log has outgrown its memory. Simulated entries are too small for that, so
// the simulator imitates it.
func (h *server) delaysEntries() bool {
	w := h.world
	return w.plan.delaysEntries && !w.healing && h.delays.hungUntil > w.now
}
