package sim

import (
	"slices"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/raft"
)

// planFault plans the next fault of a class.
func (w *world) planFault(f fault) {
	if mean := w.plan.every[f]; mean > 0 {
		w.disturb(w.random.spread(mean), func() { w.onFault(f) })
	}
}

// onFault lets something go wrong, somewhere.
func (w *world) onFault(f fault) {
	w.planFault(f)
	h := w.hosts[w.random.below(len(w.hosts))]
	if l := w.leader(); l != nil && w.random.below(3) == 0 { // where it hurts
		h = l
	}
	w.strike(f, h)
}

// leader is the node that leads in the highest term; nil if none does.
func (w *world) leader() (l *server) {
	for _, h := range w.hosts {
		if h.up && h.seen.status.Role == raft.Leader &&
			(l == nil || h.seen.status.Hard.CurrentTerm > l.seen.status.Hard.CurrentTerm) {
			l = h
		}
	}
	return l
}

// moment may let a node fail right after something that others will rely on: an election, a
// vote, a write, an answer, a snapshot. Faults by the clock rarely come in time to show what is
// wrong there.
func (w *world) moment(h *server) {
	w.hurts(h, faultKill, faultPower, faultPause, faultIsolate)
}

func (w *world) hurts(h *server, any ...fault) {
	if w.healing || !w.random.chance(w.plan.moment) {
		return
	}
	f := pick(&w.random, any...)
	w.disturb(w.random.spread(w.plan.delayMin), func() { w.strike(f, h) })
}

// turn may let a leader fail when it has a new configuration in its log: nobody else has it, or not
// everybody, and who decides depends on who has.
func (w *world) turn(h *server, next *configuration) {
	if w.healing || w.plan.moment == 0 {
		return
	}
	if !next.IsVoter(h.id) && w.random.below(2) == 0 { // only its own disk learns of its removal
		w.strike(faultIsolate, h)
		w.disturb(4*w.plan.writeMean, func() { w.strike(faultKill, h) })
		return
	} else if w.random.below(2) > 0 {
		return
	}
	for _, peer := range w.machinesOf(next) {
		if !slices.Contains(next.Voters, peer.id) && next.IsVoter(peer.id) && w.random.below(2) == 0 {
			w.net.clogged[h.index][peer.index] = w.now + second // it misses its promotion
		}
	}
	f := pick(&w.random, faultKill, faultPower, faultPause, faultIsolate)
	delay := w.random.spread(w.plan.writeMean + w.plan.delayMin)
	w.disturb(delay, func() { w.strike(f, h) })
	if f != faultIsolate && w.random.below(2) == 0 { // and it comes back to nobody
		w.disturb(delay+ms, func() { w.strike(faultIsolate, h) })
	}
}

// strike lets a fault hit a node, or begin there.
func (w *world) strike(f fault, h *server) {
	if !h.up && f != faultBlackout && f != faultPartition && f != faultIsolate && f != faultClog &&
		f != faultRot && f != faultVanish {
		return
	}
	if !w.strikes(faultNames[f]) {
		return
	}
	if f != faultWipe && f != faultSetBack && f != faultRot && f != faultVanish {
		w.faults[f]++
	}
	switch f {
	case faultKill:
		if w.random.below(3) == 0 {
			h.stopByChance()
			return
		}
		w.trace.line(h, "killed")
		h.crash(lifeKilled)
	case faultPower:
		w.trace.line(h, "power lost")
		h.crash(lifePower)
	case faultBlackout:
		w.trace.line(nil, "blackout")
		for _, h := range w.hosts {
			h.crash(lifePower)
		}
	case faultDiskOp:
		h.crashAt = h.changes + 1 + uint64(w.random.below(20))
	case faultSyncError:
		h.mem.Arm(simdisk.SyncFails, "")
	case faultShortWrite:
		h.mem.Arm(simdisk.WriteShort, "")
	case faultReadError:
		h.mem.Arm(simdisk.ReadFails, "")
	case faultFull:
		h.fill()
	case faultRot:
		w.spoil(f, h, w.scratches)
	case faultVanish:
		w.spoil(f, h, w.takes)
	case faultPause:
		w.pause(h)
	case faultPartition:
		w.partition()
		w.disturb(w.random.spread(4*second), w.heal)
	case faultIsolate:
		w.isolate(h, w.random.below(4))
		w.disturb(w.random.spread(2*second), w.heal)
	case faultClog:
		w.clog(h)
	case faultReset:
		w.reset(h)
	case faultStall, faultStick:
		length := w.random.spread(3 * second)
		if f == faultStick {
			length = w.random.between(second, 60*second)
		}
		h.stalled = max(h.stalled, w.now+length)
		w.after(length-1, h, func() { w.check.says(h) }) // it must have noticed by then
		w.trace.line(h, "the disk hangs")
	case faultSlowApply:
		h.slowApplier(w.random.between(10*ms, 500*ms), w.random.spread(6*second))
	case faultHang:
		h.hangApplier(pick(&w.random, w.random.spread(3*second), w.random.between(second, 60*second)))
	case faultWipe:
		w.wipe(h)
	case faultSetBack:
		w.setBack(h)
	case faultLull:
		w.lull()
	case faultClock:
		w.upset(h)
	case faultWallClock:
		w.jumpWallClock(h)
	case faultTransfer:
		if l := w.leader(); l != nil && h != l {
			w.trace.line(l, "is asked to transfer leadership")
			l.transfer(h.id)
		}
	}
}

// heal ends a partition.
func (w *world) heal() {
	w.net.heal()
	w.trace.line(nil, "network healed")
}

func (w *world) pause(h *server) {
	if h.paused {
		return
	}
	h.paused, h.halted = true, w.now
	w.trace.line(h, "paused")
	if w.healing {
		return // until all is well
	}
	length := w.random.spread(second)
	boot := h.boot
	w.always(length, func() {
		if h.boot == boot {
			h.resume()
		}
	})
	if w.random.below(2) == 0 { // what it is sent is held somewhere, and comes when it goes on
		w.reach(markHeld)
		w.net.holdTo(h.index, w.now+length+w.random.between(ms, 30*ms))
	}
}

// clog holds back everything on a node's links, each in its own directions, and lets it go later.
func (w *world) clog(h *server) {
	until := w.now + w.random.spread(second)
	for i := range w.hosts {
		if w.random.below(2) == 0 {
			w.net.clogged[h.index][i] = until
		}
		if w.random.below(2) == 0 {
			w.net.clogged[i][h.index] = until
		}
	}
	w.trace.line(h, "links clogged")
}

// reset breaks the connection between two nodes that are both well.
func (w *world) reset(h *server) {
	peer := w.hosts[w.random.below(len(w.hosts))]
	if peer == h || !peer.up {
		return
	}
	w.trace.line(h, "a connection breaks")
	h.loses(peer, 0)
	peer.loses(h, 0)
}

// onDiskOp is called before every disk operation of this host. It ends the host's life in the
// midst of the planned one.
func (h *server) onDiskOp(op simdisk.Op) error {
	w := h.world
	if h.dying || !h.up || !op.Kind.Changes() {
		return nil
	}
	h.mayChange(op)
	h.changes++
	if h.changes != h.crashAt {
		return nil
	}
	h.dying = true
	w.trace.line(h, "power lost in %v", op)
	w.reach(markDiskOp)
	return simdisk.ErrCrashed
}
