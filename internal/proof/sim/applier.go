package sim

import (
	"io"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/raft"
)

// applier owns a node's replicated state. What it does is decided by package host.
type applier struct {
	host.Applier
	snapshots host.Snapshots
	queue     []host.Effects
	steps     uint64 // counts them
	step      uint64 // the number of the step in progress; 0: none is
	since     int64  // the node's tick at which it began
	saving    raft.SnapshotMeta
	frozen    io.WriterTo // its content; nil: no snapshot is being saved
}

func (h *server) startApply() {
	if x := &h.applier; x.step == 0 {
		x.steps++
		x.step, x.since = x.steps, h.ticks
		h.world.after(h.world.random.spread(h.world.plan.applyMean)+h.entryDelay(), h, h.onApply)
	}
}

func (h *server) onApply() {
	w, x := h.world, &h.applier
	if h.delays.hungUntil > w.now {
		w.after(min(h.delays.hungUntil-w.now, checkEvery), h, h.onApply) // it may be cured earlier
		return
	}
	queue := h.takeWork()
	for i := range queue {
		t := &queue[i]
		if !h.restore(t.Restore) {
			return
		}
		for k := range t.Apply {
			h.apply(t.Apply[k : k+1])
		}
		for k := range t.Queries {
			q := &t.Queries[k]
			r := x.Answer(q)
			if client, ours := host.OwnRead(q.Ticket); ours {
				w.clients.checkLook(h, client, q, &r)
				a := replica.ReadAnswer{Ticket: q.Ticket, Result: r}
				h.events.Calls = append(h.events.Calls, func() { h.node.TakeOwnRead(a) })
				continue
			}
			if !w.clients.attempts[q.Ticket-1].answered { // or else it has timed out meanwhile
				w.clients.onRead(h, q.Ticket, &r)
			}
		}
	}
	h.observeState()
	h.snapshotIfDue()
	if x.step = 0; len(x.queue) > 0 {
		h.startApply()
	}
	if e := &h.events; len(e.Applied)+len(e.Calls) > 0 {
		h.wake()
	}
}

// apply applies one entry.
func (h *server) apply(one []raft.Entry) {
	w, e := h.world, &one[0]
	w.check.applying(h, e)
	done, err := h.applier.Apply(one)
	if err != nil {
		w.fail("Apply", "n%d: %v", h.id, err)
	}
	if len(done) == 0 {
		return
	}
	w.check.applied(h, h.state)
	w.truth.results(h, &done[0])
	w.draws.check()
	w.trace.line(h, "applied %d@%d", e.Index, e.Term)
	h.events.Applied = append(h.events.Applied, host.Applied{Entries: done})
}

// restore replaces the state by a received snapshot. It is false when the process ended.
func (h *server) restore(meta *raft.SnapshotMeta) bool {
	w, x := h.world, &h.applier
	if meta != nil && !h.record.durable.holds(meta.LastIncludedIndex, meta.LastIncludedTerm) {
		w.fail(durableFirst, "n%d is about to restore the snapshot at index %d, but its log on disk "+
			"does not start there", h.id, meta.LastIncludedIndex)
	}
	restored, err := x.Restore(meta, h.store)
	if h.failed("restore a received snapshot", err) {
		return false
	}
	if restored == nil {
		return true
	}
	if at := restored.Point.Index; at < uint64(meta.LastIncludedIndex) {
		w.fail("Snapshots", "n%d is about to restore the snapshot at index %d, but finds the one at "+
			"index %d", h.id,
			meta.LastIncludedIndex, at)
	}
	x.snapshots.Restored(x.Applied, h.store.SnapshotBytes())
	w.check.applied(h, h.state)
	w.reach(markShipped)
	h.restoredAt = restored.Point.Index
	h.events.Applied = append(h.events.Applied, host.Applied{Restored: restored})
	return true
}

func (h *server) snapshotIfDue() {
	w, x := h.world, &h.applier
	if !w.plan.weighed {
		x.snapshots.LastBytes = 0 // where many are wanted, none holds up the next
	}
	if !x.snapshots.Begin(h.clock(), x.Applied, h.space) {
		return
	}
	var err error
	if x.saving, x.frozen, err = x.Freeze(); err != nil {
		w.fail("Apply", "n%d: %v", h.id, err)
	}
	h.onDisk(w.random.spread(w.plan.saveMean), h.onSave)
}

func (h *server) onSave() {
	w, x := h.world, &h.applier
	size, err := h.store.SaveSnapshot(x.saving, x.frozen)
	full, over := h.fared(host.ForSnapshot, "save a snapshot", err)
	if over {
		return
	}
	x.snapshots.End(h.clock(), size, full, h.space)
	x.frozen = nil
	if full {
		w.reach(markFullSnapshot)
		return
	}
	h.record.saved = max(h.record.saved, x.saving.LastIncludedIndex)
	w.reachIf(x.saving.Members.Joint(), markJointSnapshot)
	w.reach(markSnapshot)
	w.moment(h)
	w.trace.line(h, "saved snapshot %v of %d bytes", x.saving, size)
	h.events.Saved = append(h.events.Saved, x.saving)
	if w.phase >= phaseQuiet {
		h.startApply() // as a real node does, because no further entry may begin the next snapshot
	}
	h.wake()
}
