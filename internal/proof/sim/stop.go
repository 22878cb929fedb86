package sim

import (
	"slices"

	"github.com/drystone-store/drystone/raft"
)

// handsOver: a leader that is asked to stop does not go before another voter has taken over, if one
// answers.
const handsOver = "Hands Over"

// stopWithin is how long whoever stops a process waits for it.
const stopWithin = 10 * second

// stopping is the end of a process that was asked to stop.
type stopping struct {
	asked bool
	at    uint64 // ms, by its clock
	led   bool

	isWaiting bool // it was asked to stop once that is safe
	isLetGo   bool // and its wait has ended
}

// peerReply is when a node's consensus received a follower's reply.
type peerReply struct {
	term raft.Term
	tick int64
}

// stop asks a process to end: it takes no more requests, answers those that it has, and hands
// leadership over.
func (h *server) stop() {
	w := h.world
	w.trace.line(h, "is asked to stop")
	if h.node == nil || h.stopping.asked { // somebody has no patience
		h.crash(lifeKilled)
		return
	}
	h.stopping.asked = true
	h.stopping.at = h.clock()
	h.stopping.led = h.seen.status.Role == raft.Leader
	h.events.Drain = true
	w.after(stopWithin, h, func() { h.crash(lifeKilled) })
	h.wake()
}

// stopByChance asks a process to end, which in every other run first waits for up to stopWithin.
func (h *server) stopByChance() {
	if h.world.Options.Seed%2 == 0 || h.node == nil || h.stopping.isWaiting || h.stopping.asked {
		h.stop()
		return
	}
	h.world.after(stopWithin, h, func() { h.inLoop(func() { h.node.EndStopWait() }) })
	h.awaitStop(h.stop)
}

// awaitStop begins a stop that waits, as with serve --stop-wait. It calls then when the wait is
// over.
func (h *server) awaitStop(then func()) {
	w := h.world
	w.trace.line(h, "is asked to stop once that is safe")
	h.stopping.isWaiting = true
	began := w.now
	h.inLoop(func() {
		h.node.RequestStop(func() {
			w.trace.line(h, "is let go")
			w.reachIf(w.now-began > second, markStopWaited)
			h.stopping.isLetGo = true
			w.after(0, h, then)
		})
	})
}

var markStopWaited = newMark("stop waited") // for over a second

// isMemberStopping reports whether a member that was asked to stop still runs.
func (w *world) isMemberStopping() bool {
	return slices.ContainsFunc(w.machinesOf(w.check.latest()), func(h *server) bool {
		return h.stopping.asked || h.stopping.isWaiting && !h.stopping.isLetGo
	})
}

// inLoop calls f in the next turn of the loop, unless the node has left its cluster.
func (h *server) inLoop(f func()) {
	if h.node != nil {
		h.events.Calls = append(h.events.Calls, f)
		h.wake()
	}
}

// goesIf ends the process once the node may go and everybody is answered. A leader goes only if it
// finds nobody to take over.
func (h *server) goesIf(handedOver bool) {
	w, s, asked := h.world, &h.seen.status, &h.stopping
	if !asked.asked || !handedOver || w.clients.waitAt(h) {
		return
	}
	there := func(id raft.NodeID) bool {
		last := h.seen.replies[id]
		return last.term == s.Hard.CurrentTerm && h.ticks-last.tick < int64(w.plan.raft.ElectionTicks/2)
	}
	if s.Role != raft.Leader && asked.led {
		w.reach(markHandedOver)
	} else if s.Role == raft.Leader && h.clock() < asked.at+4*h.memberClock().Election &&
		slices.ContainsFunc(w.check.inForce(&h.record.handed).Voters, there) {
		w.fail(handsOver, "n%d stops without transferring leadership, although it has live "+
			"followers: %+v", h.id, s.Progress)
	}
	w.after(0, h, h.exit)
}

// exit ends a process cleanly. It marks the end of the log, unless the disk hangs.
func (h *server) exit() {
	if h.world.now >= h.stalled {
		if h.failed("mark the end of the log", h.store.MarkEnd()) {
			return
		}
		h.record.isClosed = true
	}
	h.crash(lifeKilled)
}
