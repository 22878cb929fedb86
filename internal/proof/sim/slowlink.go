package sim

import "github.com/drystone-store/drystone/raft"

// On a slow link, a snapshot transfer takes so long that the leader takes several more snapshots
// meanwhile, and that the connection may break. Simulated states are small, so each transfer is
// given a fixed number of pieces, whatever the size of its file.
const (
	slowPieces      = 16       // pieces of a snapshot file
	slowPieceTime   = 250 * ms // the time that each piece takes
	slowBreakChance = 150_000  // the chance that the connection breaks in a piece, in millionths
	trialPieces     = 12       // in the trial, the connection breaks after this many pieces
	slowRate        = 64 << 10 // bytes of messages a second, during the trial
)

// catchUp is the property that a follower behind a slow link catches up under load.
const catchUp = "Catch Up"

// Bounds of the trial, in µs.
const (
	// outdateWithin is how long the trial waits for the leader to compact its log past the follower's
	// last entry. After that it ends without a failure.
	outdateWithin = 15 * second
	catchUpWithin = 90 * second
)

// linkTrial is the state of the trial in which a follower is cut off until it needs a snapshot, and
// then gets a slow link.
type linkTrial struct {
	leader, follower *server
	term             raft.Term
	slow             bool       // the follower is connected again
	snapshot         raft.Index // the leader's newest snapshot when the follower reconnected
}

// slowLink reports whether the link between two machines is the slow one of the trial.
func (w *world) slowLink(a, b *server) bool {
	return w.link.slow && (a == w.link.follower || b == w.link.follower)
}

// slowTransfer reports whether a snapshot travels in pieces between two machines.
func (w *world) slowTransfer(a, b *server) bool {
	return w.plan.slowLinks && !w.healing || w.slowLink(a, b)
}

// throttle returns the delay that a slow link adds to a message: the wait for earlier messages,
// plus its own transmission time. It returns 0 on other links.
func (w *world) throttle(p packet) int64 {
	if !w.slowLink(p.conn.from, p.conn.to) {
		return 0
	}
	free := &p.lane().free
	*free = max(*free, w.now) + int64(len(p.body))*second/slowRate
	return *free - w.now
}

// tryLink cuts a follower off, if the leader compacts its log often enough for the trial. It
// returns the next phase.
func (w *world) tryLink() phase {
	l := w.triable()
	if !w.plan.slowLinks || l == nil || l.flags.snapEntries > 200 || l.flags.trailingBytes > 8<<10 ||
		len(w.machinesOf(w.check.latest())) < len(w.check.latest().Voters) {
		return phaseNarrow
	}
	for _, h := range w.machinesOf(w.check.latest()) {
		if h != l && h.up && h.core != nil {
			w.link = linkTrial{leader: l, follower: h, term: l.seen.status.Hard.CurrentTerm}
			w.trace.line(h, "recovery test: partitioned until it needs a snapshot")
			w.isolate(h, 0)
			return phaseLink
		}
	}
	return phaseNarrow
}

// linkOver advances the trial, and reports whether it has ended.
func (w *world) linkOver() bool {
	t := &w.link
	if w.leader() != t.leader || t.leader.seen.status.Hard.CurrentTerm != t.term ||
		t.follower.core == nil {
		return true // a late request of an operator has changed the cluster
	}
	leader, follower := t.leader.core.Status(), t.follower.core.Status()
	switch {
	case !t.slow && leader.FirstIndex > follower.LastIndex+1:
		t.slow, t.snapshot = true, leader.SnapshotIndex
		w.trace.line(t.follower, "recovery test: its links are slow")
		w.heal()
		w.enter(phaseLink)
	case !t.slow:
		return w.now-w.phaseSince > outdateWithin
	case follower.Applied >= leader.Commit:
		w.reachIf(leader.SnapshotIndex > t.snapshot, markSlowCatchUp)
		return true
	case w.now-w.phaseSince > catchUpWithin:
		w.fail(catchUp, "n%d is still at entry %d of %d after %d s behind a slow link; %s",
			t.follower.id, follower.Applied, leader.Commit, catchUpWithin/second, w.diagnosis())
	}
	return false
}
