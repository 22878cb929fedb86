package sim

import (
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

const (
	checkEvery = 50 * ms
	liveness   = "Liveness"
)

// Bounds of the liveness phase, in µs after the fault-free time began.
const (
	coreWithin     = 60 * second // a core of a majority gets operations through
	convergeWithin = 20 * second // one leader, all caught up
	settleWithin   = 30 * second // every operation under way has its outcome
	perOperation   = 200 * ms    // of those that are still missing
)

// trialPatience is how long a cluster may take to be fit for the trials of disks.
const trialPatience = 3 * second

// electionsHealthy bounds the leaders elected after the last fault.
const electionsHealthy = 6

// phase is a step of the proof that the cluster is well again.
type phase uint8

const (
	phaseCore    phase = iota // a majority is well and must do its work, whatever the others do
	phaseWork                 // clients go on until enough is acknowledged
	phaseStuck                // the leader's disk hangs: another must lead
	phaseSlow                 // the leader's disk is slow: it must lead on
	phaseApply                // appliers hang or are slow: the others must serve
	phaseLink                 // a follower's link is slow: it must catch up
	phaseNarrow               // large entries travel slowly, and then not at all
	phaseLeaving              // a voter leaves only if the others suffice
	phaseQuiet                // nothing new begins; what is under way ends
	phaseSettle               // each node takes a write, shows a read, and says that it is well
)

// onHeal ends the safety phase. From here on nothing goes wrong that did not before: first only
// for a majority of the nodes, with perfect links between them, which must get work done whatever
// the others do; then for all.
func (w *world) onHeal() {
	w.healing, w.healed = true, w.now
	w.trace.line(nil, "no more faults")
	w.net.heal()
	w.net.unclog()
	w.clients.silent = 0
	for _, h := range w.hosts {
		h.gone = false
		h.takeFromShelf()
		h.mem.Disarm()
		h.mem.SetQuota(0)
	}
	w.leaveDamaged()
	w.chooseCore()
	for _, h := range w.hosts {
		if !h.ill {
			w.cure(h)
		}
	}
	w.coreGoal = w.clients.progress() + 10
	w.enter(phaseCore)
	w.always(checkEvery, w.onCheck)
}

// wishesLast is how long after the last fault a request of operators may still be carried out: it
// is given up after 10 s, by the slowest clock.
const wishesLast = 21 * second

// stable checks that a cluster in which nothing goes wrong keeps its leaders. A few elections are
// due: when the faults end, and when those who were ill come back. What operators had asked for
// comes on top: where nobody led for long many transfers may have gathered.
func (w *world) stable(h *server) {
	term := h.seen.status.Hard.CurrentTerm
	if w.check.stood[candidacy{term, h.id}] && w.now-w.healed < wishesLast {
		return
	}
	if w.phase == phaseApply || w.phase == phaseLeaving {
		return // the one trial counts them, and the other causes them
	}
	w.elections++
	if w.elections > electionsHealthy {
		h.fail("Stability", "is leader number %d since the last fault", w.elections)
	}
}

// chooseCore leaves a minority ill, the leader with preference: down, standing still, with a disk
// or an applier that hangs, or behind links that carry nothing, one way or both.
func (w *world) chooseCore() {
	r := &w.random
	if !w.founded() {
		return // a first start needs everybody
	}
	inForce := w.inForceAt(w.hosts)
	for range r.below(len(w.hosts)) {
		h := pick(r, w.hosts...)
		if l := w.leader(); l != nil && r.below(4) == 0 {
			h = l
		}
		if h.ill {
			continue
		}
		if h.ill = true; !w.enough(inForce) {
			h.ill = false
			continue
		}
		switch n := r.below(5); {
		case n == 0 && h.up:
			h.crash(lifePower)
		case n == 1 && h.up:
			w.pause(h)
		case n == 2:
			h.stalled = 1 << 62
		case n == 3:
			h.hangApplier(1 << 60)
		}
		for i := range w.hosts {
			if i != h.index {
				w.net.cut[h.index][i] = r.below(2) == 0
				w.net.cut[i][h.index] = r.below(2) == 0
			}
		}
		w.trace.line(h, "stays faulty")
	}
	w.cutHung()
	w.trace.partition()
}

// enough says whether those who are well decide by all these configurations.
func (w *world) enough(inForce []*configuration) bool {
	well := func(r *record) bool {
		return slices.ContainsFunc(w.hosts, func(h *server) bool { return h.record == r && !h.ill })
	}
	return every(inForce, func(f *configuration) bool { return w.check.agree(f, well) })
}

// cutHung cuts those whose disks hang off from the others that are ill. A follower with such a disk
// answers heartbeats all the same, so a leader that hears enough of those leads on, while links
// that fail one way only keep it from committing with the rest: nothing in consensus sees that.
func (w *world) cutHung() {
	for _, h := range w.hosts {
		for _, peer := range w.hosts {
			if h != peer && h.ill && peer.ill && h.stalled > w.now {
				w.net.cut[h.index][peer.index], w.net.cut[peer.index][h.index] = true, true
			}
		}
	}
}

// outgrown says whether those who are well do not decide any more by all configurations that their
// own logs have in force, and by the newest committed one. The leader may change the members right
// after the last fault, and count on somebody whom it heard a moment before: then nobody can ask
// them to get anything done.
func (w *world) outgrown() bool {
	well := slices.DeleteFunc(slices.Clone(w.hosts), func(h *server) bool { return h.ill })
	return len(well) < len(w.hosts) && !w.enough(w.inForceAt(well))
}

// inForceAt are the configurations that the logs of some machines put in force, and the newest
// committed one.
func (w *world) inForceAt(hosts []*server) []*configuration {
	all := []*configuration{w.check.latest()}
	for _, h := range hosts {
		for _, m := range []*mirror{&h.record.handed, &h.record.durable} {
			if f := w.check.inForce(m); !slices.Contains(all, f) {
				all = append(all, f)
			}
		}
	}
	return all
}

// cureAll makes all nodes and links well.
func (w *world) cureAll() {
	w.trace.line(nil, "all nodes are healthy")
	w.net.heal()
	for _, h := range w.hosts {
		h.ill = false
		w.cure(h)
		if h.record.repaired && h.isAtRecordedAddress() {
			continue // the members dial it, so its repair must end without an operator
		}
		// Before the first election, a founder may be needed to form the cluster.
		isLate := w.check.known[h.record.incarnation] && len(w.check.committed) > 0
		if h.up && h.identity.Cluster == "" && !h.naming.waits && (h.joins || w.founded() || isLate) {
			// Those who run it know by now whom to ask, and start it again with --join.
			h.listed, h.seeds = nil, w.machinesOf(w.check.latest())
			h.crash(lifeKilled)
		}
	}
}

func (w *world) cure(h *server) {
	h.stalled, h.slow, h.delays = 0, 0, applierDelays{}
	if !h.keepsDamage() {
		h.repair()
	}
	if w.plan.every[faultDiskOp] > 0 {
		h.crashAt = 0
	}
	h.resume()
	h.restart()
}

// onCheck moves on through the phases once each has what it wants, and fails when it takes too
// long.
func (w *world) onCheck() {
	c := &w.clients
	for _, h := range w.hosts {
		if h.up && !h.paused {
			w.check.says(h)
		}
	}
	missing := int64(max(0, w.Options.MinOps-c.progress()))
	switch w.phase {
	case phaseCore:
		w.within(coreWithin, "a healthy majority makes no progress")
		outgrown := w.outgrown()
		w.reachIf(outgrown, markOutgrown)
		if outgrown || c.progress() >= w.coreGoal {
			w.cureAll()
			w.mayOutdateSecondDNS()
			w.missing = missing
			w.enter(phaseWork)
		}
	case phaseWork:
		// A wait that runs out takes a client's time, and is no acknowledgement.
		requests := w.missing + min(w.missing, int64(c.waitedOut))
		w.within(convergeWithin+requests*perOperation, "too few operations are acknowledged")
		if l := w.triable(); missing == 0 && w.now-w.phaseSince > 500*ms && l != nil {
			w.tryStuck(l)
			w.enter(phaseStuck)
		} else if missing == 0 && w.now-w.healed > 500*ms &&
			(!w.plan.trials || w.now-w.phaseSince > trialPatience) {
			w.enter(phaseQuiet)
		}
	case phaseStuck:
		if w.stuckOver() {
			w.enter(phaseSlow)
		}
	case phaseSlow:
		l := w.triable()
		if w.trial.leader.slow == 0 && w.now-w.phaseSince > second && l != nil {
			w.trySlow(l)
		}
		if w.trial.leader.slow > 0 && w.slowOver() || w.now-w.phaseSince > 60*second {
			w.trial.leader.slow = 0
			w.enter(phaseApply)
		}
	case phaseApply:
		if w.applyTrialOver() {
			w.enter(w.tryLink())
		}
	case phaseLink:
		if w.linkOver() {
			w.link = linkTrial{}
			w.net.heal()
			w.enter(phaseNarrow)
		}
	case phaseNarrow:
		if w.narrowOver() {
			w.narrow = narrowTrial{}
			w.enter(phaseLeaving)
		}
	case phaseLeaving:
		if w.leavingOver() {
			w.enter(phaseQuiet)
		}
	case phaseQuiet:
		w.within(settleWithin, "some operations still have no outcome")
		if c.idle() && w.converged() && !w.isMemberStopping() {
			w.enter(phaseSettle)
			w.probe()
		}
	case phaseSettle:
		// A node says that its disk is full until it has tried again, after a pause that grows with
		// the time that a snapshot takes.
		w.within(convergeWithin+200*w.plan.saveMean,
			"the nodes have not caught up, or do not report that they are healthy")
		if c.idle() && w.converged() && w.allSayOK() && !w.awaitsSnapshot() {
			w.check.ends()
			w.done = true
			return
		}
	}
	w.always(checkEvery, w.onCheck)
}

// shortLog: a node takes snapshots as long as it runs, whatever befell its disk.
const shortLog = "Short Log"

func (h *server) entriesAfterSnapshot() (count uint64, tooMany bool) {
	const late = 300 // entries that may come while a snapshot is saved
	r := h.record
	onDisk := max(r.saved, r.received, raft.Index(h.restoredAt))
	count = uint64(r.handed.last() - min(onDisk, h.core.Status().SnapshotIndex))
	return count, count > h.flags.snapEntries+late && !h.world.plan.weighed
}

// awaitsSnapshot reports whether a member with a long log is still saving a snapshot, which can
// take seconds on a slow disk.
func (w *world) awaitsSnapshot() bool {
	for _, h := range w.machinesOf(w.check.latest()) {
		isBusy := h.applier.frozen != nil || h.applier.step != 0
		if _, tooMany := h.entriesAfterSnapshot(); tooMany && isBusy {
			return true
		}
	}
	return false
}

// ends checks what every run ends with: each probe was served, and each member has what the log
// says, and nothing for anybody else.
func (c *checker) ends() {
	w := c.world
	for i := w.probes; i < len(w.clients.ops); i++ {
		op := &w.clients.ops[i]
		// The model has checked these refusals.
		refused := op.code == api.CodeNoSpace && w.hasQuota() || op.code == api.CodeLongScript
		if op.outcome != api.Applied && op.code != api.CodeMustWait && !refused {
			w.fail(liveness, "a new %v on a healthy cluster ends with outcome %d", op, op.outcome)
		}
	}
	for _, h := range w.machinesOf(c.latest()) {
		w.truth.compare(h)
		if behind, tooMany := h.entriesAfterSnapshot(); tooMany {
			h.fail(shortLog, "has %d entries after its last snapshot, but should take a snapshot after %d",
				behind,
				h.flags.snapEntries)
		}
		if !h.replica.Idle() {
			h.fail("Quiescence", "still holds state for callers that are gone")
		}
	}
}

func (w *world) enter(p phase) { w.phase, w.phaseSince = p, w.now }

func (w *world) within(bound int64, what string) {
	if w.now-w.phaseSince > bound {
		w.fail(liveness, "%d s after the last fault, with %d of %d operations acknowledged: %s; %s",
			(w.now-w.healed)/second, w.clients.acked, w.Options.MinOps, what, w.diagnosis())
	}
}

// converged says whether all members have their roles, follow one leader and have applied
// everything. That their states are equal then is checked with every entry.
func (w *world) converged() bool {
	f, l := w.check.latest(), w.leader()
	if f == nil || f.Joint() || l == nil || len(w.machinesOf(f)) < len(f.Voters) {
		return false
	}
	if !w.namesSettled(f) || !w.staleMachinesMeet() {
		return false
	}
	end := raft.Index(w.truth.Index)
	for _, h := range w.machinesOf(f) {
		held, _ := f.Roster.Holder(uint64(h.id))
		if !w.hasItsRole(f, h) || !h.up || h.core == nil || h.events.Space != api.SpaceEnough ||
			l.recordedAddress(held) != h.address { // the log does not tell yet where it is
			return false
		}
		s := h.core.Status()
		if s.Leader != l.id || s.Hard.CurrentTerm != l.seen.status.Hard.CurrentTerm ||
			s.Applied != end || s.LastIndex != end {
			return false
		}
	}
	return true
}

// recordedAddress returns a member's address in the roster or, for a founder without one there, in
// this node's identity.
func (h *server) recordedAddress(member members.Entry) string {
	for _, founder := range h.identity.Peers {
		if member.Peer == "" && founder.Incarnation == member.Incarnation {
			return founder.Peer
		}
	}
	return member.Peer
}

// probe sends a write and a read through every node.
func (w *world) probe() {
	c := &w.clients
	w.probes = len(c.ops)
	for _, h := range w.hosts {
		h.crashAt = 0
	}
	for _, h := range w.machinesOf(w.check.latest()) {
		for _, write := range []bool{true, false} {
			c.all = append(c.all, client{op: -1})
			c.fresh(len(c.all)-1, h, write, 10_000)
		}
	}
}

// diagnosis is what each node says, for a failure of liveness.
func (w *world) diagnosis() string {
	var b []byte
	if f := w.check.latest(); f != nil {
		b = fmt.Appendf(b, "members %v;", f.Members)
	}
	for _, h := range w.hosts {
		if !h.up {
			b = fmt.Appendf(b, " n%d down;", h.id)
			continue
		}
		v := h.view()
		s := v.Status()
		b = fmt.Appendf(b, " n%d@%d %s (%s) leader=n%d last=%d commit=%d applied=%d first=%d;", h.id,
			s.Term, s.Health, s.Reason, s.LeaderID, s.LastIndex, s.Commit, s.Applied, s.FirstIndex)
	}
	return string(b)
}
