package sim

import (
	"errors"
	"syscall"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// What a disk does wrong while a node uses it: an operation fails once, or there is no room. What
// comes of it is the node's own doing.

// onDisk lets a node use its disk after a while, and not before that goes on if it hangs.
func (h *server) onDisk(delay int64, do func()) {
	const step = 20 * ms
	h.world.after(delay, h, func() {
		if h.world.now < h.stalled {
			h.onDisk(step, do)
			return
		}
		do()
	})
}

// failed says whether an error ended the process, and ends it if so: package node stops after every
// error but a full disk's. Only errors that the simulator made are excuses.
func (h *server) failed(what string, err error) bool {
	w := h.world
	switch {
	case h.dying:
		w.trace.line(h, "died: %s", what)
		h.crash(lifePower)
		return true
	case err == nil:
		return false
	case h.struck(err), h.refusesRot(err):
	case disk.IsFull(disk.Full(err)) && (h.store == nil || what == savesIdentity):
		w.reach(markFullStart)
	default:
		h.fail("Recovery", "cannot %s: %v", what, err)
	}
	w.trace.line(h, "stops because it cannot %s: %v", what, err)
	h.crash(lifeKilled)
	if w.random.below(2) == 0 {
		h.mem.Evict()
	}
	return true
}

// struck says whether an error is one of a fault that was armed.
func (h *server) struck(err error) bool {
	if !errors.Is(err, syscall.EIO) {
		return false
	}
	all := h.mem.Struck()
	for _, s := range all {
		switch {
		case s.Fault == simdisk.SyncFails:
			h.world.reach(markSyncStopped)
		case s.Fault == simdisk.WriteShort:
			h.world.reach(markShortWrite)
		case h.store == nil:
			h.world.reach(markUnread)
		default:
			h.world.reach(markUnreadSnapshot)
		}
	}
	return len(all) > 0
}

// mayNotRead may let a read fail of a node that is about to start.
func (w *world) mayNotRead(h *server) {
	if !w.healing && w.plan.every[faultReadError] > 0 && w.random.below(8) == 0 &&
		w.strikes(faultNames[faultReadError]) {
		w.faults[faultReadError]++
		h.mem.Arm(simdisk.ReadFails, "")
	}
}

// fill leaves a disk little or no room for a while.
func (h *server) fill() {
	w := h.world
	room := w.random.between(0, pick(&w.random, 0, 3000, h.flags.segmentBytes))
	h.mem.SetQuota(max(1, h.mem.Used()+room))
	w.trace.line(h, "the disk fills up")
	if w.random.below(3) == 0 { // it starts again with what is left, which may be no reserve
		w.disturb(w.random.spread(second), func() { w.strike(faultKill, h) })
	}
	length := w.random.spread(pick(&w.random, 3*second, 60*second))
	for range pick(&w.random, 0, 20) { // other programs free a little, which the log fills again
		w.disturb(w.random.between(0, length-1), func() {
			h.mem.SetQuota(h.mem.Used() + w.random.between(1, h.flags.segmentBytes))
		})
	}
	w.disturb(length, func() {
		h.mem.SetQuota(0)
		w.trace.line(h, "the disk has free space again")
		if w.random.below(3) == 0 { // whoever made room starts the node again
			w.disturb(w.random.spread(second), func() { w.strike(faultKill, h) })
		}
	})
}

// reserveBytes is what is kept for a full disk: as little as will do, for these disks are small.
func (f *flags) reserveBytes() int64 { return max(2*f.segmentBytes, 64<<10) }

// fared takes how one use of the disk has, and tells the loop how much room is left. It returns
// whether the disk was full, and whether the process has ended.
func (h *server) fared(use host.Use, what string, err error) (full, over bool) {
	w, s := h.world, &h.space
	full = disk.IsFull(err) && !h.dying
	if !full && h.failed(what, err) {
		return false, true
	}
	if full {
		w.trace.line(h, "has no disk space to %s", what)
	}
	free, _ := h.store.Free() // a disk in memory knows
	was := s.Full()
	s.Learn(h.clock(), use, full, free, h.store.Room())
	if !was && s.Full() { // from now on it is asked for room
		h.onDisk(0, h.onPrepare)
	}
	if left := s.Left(); left != h.events.Space {
		w.trace.line(h, "space for the log: %d (0 is enough, 5 little, 6 none)", left)
		h.events.Space = left
		w.after(0, h, h.loop)
	}
	return full, false
}

// onPrepare makes a spare segment, between two writes as a goroutine of its own would. As long as
// the disk is full it tries again, and so does the applier with a snapshot.
func (h *server) onPrepare() {
	now, pause := h.world.now, h.local(host.FullPauseMs*ms)
	if now < h.spareAt {
		return
	}
	err := h.store.Prepare()
	if disk.IsFull(err) && !h.dying && h.failed("make room on a full disk", h.store.GiveWay()) {
		return
	}
	if _, over := h.fared(host.ForSpare, "prepare a segment", err); !over && h.space.Full() {
		if h.failed("drop the next spare", h.store.DropNextSpare()) {
			return
		}
		h.startApply()
		h.spareAt = now + pause
		h.onDisk(pause, h.onPrepare)
	}
}

// trueAlarm: a node stops because of what the others say only if its directory has lost something,
// or is an older copy.
const trueAlarm = "True Alarm"

// mustStop ends a node that has found out that it can do nothing right any more.
func (h *server) mustStop(err error) {
	misses := h.record.short.Index > 0 && errors.Is(err, host.ErrSetBack)
	if !misses && !h.record.rolledBack {
		h.fail(trueAlarm, "stops, although its data directory is intact: %v", err)
	}
	h.givesUp(err.Error())
}
