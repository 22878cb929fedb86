package sim

import (
	"cmp"

	"github.com/drystone-store/drystone/internal/core/host"
)

// writer is a node's way to its log. What it writes is decided by package host.
type writer struct {
	host.Writer
	busy  bool  // a write is planned or under way,
	since int64 // from then on,
	again bool  // and there is more to do after it

	hangsUntil int64 // the next write reaches the disk, but does not return before then
}

// startWrite begins a write unless one is under way. Its time is spent before the bytes reach
// the disk, after it, or on both sides: a crash then finds them missing, or durable and not yet
// acknowledged.
func (h *server) startWrite() {
	x := &h.writer
	if x.busy {
		x.again = true
		return
	}
	x.busy, x.since = true, h.world.now
	h.onDisk(cmp.Or(h.slow, h.writeTime()), h.onWrite)
}

func (h *server) writeTime() int64 {
	w := h.world
	if w.healing {
		return w.random.spread(min(w.plan.writeMean, ms))
	}
	return w.random.spread(w.plan.writeMean)
}

func (h *server) onWrite() {
	w := h.world
	appends, release := h.writer.Next()
	full := false
	if n := len(appends); n > 0 {
		h.record.pending = append(h.record.pending[:0], appends...)
		used, over := h.mem.Used(), false
		if full, over = h.fared(host.ForLog, "write the log", h.store.Write(appends)); over {
			return
		}
		if !full {
			w.check.wrote(h, appends)
			w.trace.wrote(h, appends)
		} else {
			w.reach(markFull)
			w.reachIf(h.mem.Used() > used, markFullGroup)
			if hard := appends[n-1].Hard; hard.VotedFor != 0 && hard != h.record.durable.hard {
				w.reach(markFullVote)
			}
			h.onDisk(h.local(host.FullPauseMs*ms), h.onWrite)
		}
		if w.random.chance(w.plan.spares) {
			h.onDisk(w.random.spread(w.plan.saveMean), h.onPrepare)
		}
	}
	switch {
	case release > 0 && h.failed("release the log", h.store.Release(release)), full:
	case w.now < h.writer.hangsUntil && !w.healing:
		h.stalled = max(h.stalled, h.writer.hangsUntil)
		h.onDisk(0, h.onWrote)
	case h.slow > 0 || w.random.below(2) == 0:
		h.onWrote()
	default:
		w.after(h.writeTime(), h, h.onWrote)
	}
}

// onWrote does what depended on a write: messages leave, and the loop learns of it.
func (h *server) onWrote() {
	x := &h.writer
	again := x.again
	x.busy, x.again = false, false
	seq, send := x.Wrote()
	for i := range send {
		h.sendRaft(&send[i])
	}
	if again {
		h.startWrite()
	}
	if seq > 0 {
		h.world.moment(h)
		h.events.Persisted = seq
		h.wake()
	}
}
