package sim

// diskTimeout is the property of the trials: a leader whose disk hangs is replaced in time, and one
// whose disk is only slow is not.
const diskTimeout = "Disk Timeout"

// trial is a disk of the leader that is tried while all else is well.
type trial struct {
	leader    *server
	began     int64
	elections int // so far
}

// trialBound is in what time another leader must be there: thrice the disk timeout and the election
// timeout, by the slowest clock.
func (w *world) trialBound() int64 {
	slowest := int64(1000)
	for _, h := range w.hosts {
		slowest = min(slowest, h.watch.rate)
	}
	return 3 * int64(w.plan.raft.DiskTicks+w.plan.raft.ElectionTicks) * 10 * ms * 1000 / slowest
}

// triable is the leader, if enough others could lead, all hear each other, and nobody is about to
// change the members.
func (w *world) triable() *server {
	l := w.leader()
	if f := w.check.latest(); !w.plan.trials || l == nil || f.Joint() || len(f.Voters) < 3 ||
		w.net.held(w.now) {
		return nil
	}
	for _, h := range w.hosts {
		if h.node != nil && h.node.HasCalls() || h.crashAt > 0 || h.isRepairing() {
			return nil
		}
	}
	return l
}

func (w *world) try(l *server, disk string) {
	w.trial = trial{leader: l, began: w.now, elections: w.elections}
	w.trace.line(l, "recovery test: the disk %s", disk)
}

// tryStuck lets the leader's disk hang for a minute, or until another node leads.
func (w *world) tryStuck(l *server) {
	w.try(l, "hangs")
	l.stalled = w.now + 60*second
}

// stuckOver looks for another leader.
func (w *world) stuckOver() bool {
	t, l := &w.trial, w.leader()
	switch {
	case l != nil && l != t.leader && l.seen.status.CommittedTerm:
		w.reach(markStuckLeader)
		t.leader.stalled = 0
		w.elections = t.elections
		return true
	case t.leader.writer.Idle() && w.now < t.leader.stalled:
		t.began = w.now // it has nothing to write, and so nobody can tell
	case w.now >= t.leader.stalled:
		return true
	case w.now-t.began > w.trialBound():
		w.fail(diskTimeout, "n%d is still leader %d ms after its disk stalled; %s", t.leader.id,
			(w.now-t.began)/ms, w.diagnosis())
	}
	return false
}

// trySlow makes each write of the leader take nearly the disk timeout.
func (w *world) trySlow(l *server) {
	w.try(l, "is slow")
	l.slow = l.local(int64(w.plan.raft.DiskTicks) * 10 * ms * 9 / 10)
}

// slowOver checks that nobody is elected meanwhile.
func (w *world) slowOver() bool {
	t := &w.trial
	if w.elections > t.elections {
		w.fail(diskTimeout, "n%d loses its leadership, although its slow disk stays within the disk "+
			"timeout",
			t.leader.id)
	}
	if w.now-t.began < w.trialBound()/2 {
		return false
	}
	t.leader.slow = 0
	w.reach(markSlowLeader)
	return true
}
