package sim

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/raft"
)

// applyTimeout is the property that a node whose applier hangs neither keeps nor takes the
// leadership, that the others serve without it, and that equally slow nodes keep their leader.
const applyTimeout = "Apply Timeout"

// applyTimeoutMs is the apply timeout of all simulated nodes. It is half of the default, so that
// more faults exceed it.
const applyTimeoutMs = 2500

// applierDelays are the faults of a machine's applier. They survive a restart of the node, as the
// problems of an application's database would.
type applierDelays struct {
	hungUntil, slowUntil int64
	perEntry             int64
}

func (h *server) hangApplier(length int64) {
	w := h.world
	h.delays.hungUntil = max(h.delays.hungUntil, w.now+length)
	w.trace.line(h, "the applier hangs")
}

func (h *server) slowApplier(perEntry, length int64) {
	w := h.world
	h.delays.perEntry, h.delays.slowUntil = perEntry, w.now+length
	w.trace.line(h, "the applier takes %d ms for each entry", perEntry/ms)
}

// entryDelay returns how much longer than usual the applier's next step takes.
func (h *server) entryDelay() int64 {
	if h.delays.slowUntil <= h.world.now {
		return 0
	}
	return h.delays.perEntry
}

// takeWork removes the work of one step from the applier's queue: all of it, or one entry if the
// applier is slow.
func (h *server) takeWork() (work []host.Effects) {
	x := &h.applier
	switch {
	case h.entryDelay() == 0 || len(x.queue) == 0: // the node's removal empties the queue
		work, x.queue = x.queue, nil
	case len(x.queue[0].Apply) > 1:
		first := &x.queue[0]
		work = []host.Effects{{Restore: first.Restore}}
		work[0].Apply = first.Apply[:1]
		first.Restore, first.Apply = nil, first.Apply[1:]
	default:
		work, x.queue = x.queue[:1:1], x.queue[1:]
	}
	return work
}

// holdsRead reports whether a read waits in the applier's queue.
func (x *applier) holdsRead(t replica.Ticket) bool {
	return slices.ContainsFunc(x.queue, func(fx host.Effects) bool {
		return slices.ContainsFunc(fx.Queries, func(q replica.Query) bool { return q.Ticket == t })
	})
}

// applyTrial is the state of the trial that hangs appliers in an otherwise healthy cluster. The
// trial goes through the values of applyStep in order.
type applyTrial struct {
	step  applyStep
	began int64 // when the step began
	hung  *server
	term  raft.Term // the leader's term when the step began
}

type applyStep uint8

const (
	applyWaits       applyStep = iota // the trial waits until the cluster is fit for it
	applyHungLeader                   // the leader's applier hangs: another node must lead
	applyHungHeir                     // the leader tries a transfer to the hung node, then restarts
	applyCatchesUp                    // the hung node is cured, and catches up
	applyEquallySlow                  // all appliers hang: the leader must stay
)

// applyTrialOver advances the trial, and reports whether it has ended.
func (w *world) applyTrialOver() bool {
	// The bound allows for a clock at half speed, for elections, and for the next request.
	const bound = 2*applyTimeoutMs*ms + 10*second
	t, l := &w.applying, w.leader()
	took := w.now - t.began
	next := func() {
		t.step, t.began, t.term = t.step+1, w.now, l.seen.status.Hard.CurrentTerm
	}
	switch t.step {
	case applyWaits:
		if !w.fitForApplyTrial() {
			return w.now-w.phaseSince > trialPatience
		}
		w.trace.line(l, "recovery test: its applier hangs")
		t.hung, l.delays.hungUntil = l, 1<<62
		next()
	case applyHungLeader:
		switch {
		case l != nil && l != t.hung && l.seen.status.CommittedTerm:
			w.reach(markHungLeader)
			w.trace.line(l, "recovery test: transfers to n%d, and restarts", t.hung.id)
			l.transfer(t.hung.id)
			w.after(second, l, func() { l.crash(lifeKilled) })
			next()
		case t.hung.applier.step == 0 && took > bound: // an idle applier cannot be seen to hang
			t.hung.delays = applierDelays{}
			return true
		case (t.hung.ticks-t.hung.applier.since)*10*ms > bound && t.hung.applier.step != 0:
			w.fail(applyTimeout, "n%d is still leader %d ms after its applier hung; %s", t.hung.id,
				took/ms, w.diagnosis())
		}
	case applyHungHeir:
		switch {
		case took > second && l != nil && l != t.hung && l.seen.status.Hard.CurrentTerm > t.term &&
			l.state.Point().Term == uint64(l.seen.status.Hard.CurrentTerm):
			w.reach(markHungPassed)
			t.hung.delays = applierDelays{}
			next()
		case l == t.hung && took < second:
			w.fail(applyTimeout, "n%d takes over the leadership, although its applier hangs", l.id)
		case took > bound:
			w.fail(applyTimeout, "no node can propose for %d ms, because the applier of n%d hangs; %s",
				took/ms, t.hung.id, w.diagnosis())
		}
	case applyCatchesUp:
		if took < 2*second || !w.fitForApplyTrial() {
			return took > bound
		}
		w.trace.line(nil, "recovery test: all appliers hang")
		for _, h := range w.machinesOf(w.check.latest()) {
			h.delays.hungUntil = 1 << 62
			h.applier.queue = append(h.applier.queue, host.Effects{}) // even an idle one must hang
			h.startApply()
		}
		next()
	case applyEquallySlow:
		if l == nil || l.seen.status.Hard.CurrentTerm != t.term {
			w.fail(applyTimeout, "the leader of term %d loses its leadership, although all appliers "+
				"hang; %s", t.term, w.diagnosis())
		}
		if (l.ticks-l.applier.since)*10 < applyTimeoutMs*3/2 && took < bound {
			break
		}
		w.reach(markEquallySlow)
		for _, h := range w.hosts {
			h.delays = applierDelays{}
		}
		return true
	}
	return false
}

// fitForApplyTrial reports whether all voters follow one leader, and none of them is behind.
func (w *world) fitForApplyTrial() bool {
	l, f := w.triable(), w.check.latest()
	if l == nil || len(w.machinesOf(f)) < len(f.Voters) {
		return false
	}
	return !slices.ContainsFunc(w.machinesOf(f), func(h *server) bool {
		return h.core == nil || h.seen.status.Leader != l.id || h.lags() ||
			h.events.Space != 0 || !f.IsVoter(h.id)
	})
}

// lags reports whether a node may consider itself behind in applying the log. A node does so when
// it lags by a fifth of the apply timeout, on its own clock. That clock may run twice as fast as
// simulated time, so the limit here is a tenth.
func (h *server) lags() bool {
	const limitMs = applyTimeoutMs / 10
	w, x, applied := h.world, &h.applier, h.seen.reported
	if x.step != 0 && (h.ticks-x.since)*10 > limitMs {
		return true
	}
	return applied < uint64(len(w.check.committed)) && w.now-w.check.committed[applied].at > limitMs*ms
}
