package sim

import (
	"slices"
	"syscall"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// In this trial one follower gets a handicap, such as a full disk. Then another voter, the leaver,
// is stopped, removed or replaced. The leaver is "let go" when its node allows the stop to proceed,
// or when a leader begins the removal or replacement.
//
// The handicap ends after a while, unless the leaver has been let go before that. No other fault
// occurs, and none of the exceptions applies under which a node stops without waiting. So once the
// leaver is let go, the others must be fit to commit, and must then commit without it.

// mayLeave is the property that a voter is allowed to stop, or is removed or replaced, only when
// the other voters can commit without it.
const mayLeave = "May Leave"

const (
	noticeTime    = 1500 * ms   // time for a leader with a slow clock to notice the handicap
	handicapTime  = 2 * second  // how long the handicap lasts after the request to leave
	leaveWithin   = 30 * second // limit from the handicap's end until the leaver is let go
	commitsWithin = 15 * second // limit for the others to commit without the leaver
)

var (
	markLeftBeside = newMark("left beside fault") // a voter left during another's handicap
	markLeftAfter  = newMark("left after fault")  // a voter left only after the handicap ended
)

type handicap uint8

const (
	handicapDown handicap = iota
	handicapIsolated
	handicapSlowDisk
	handicapFullDisk
	handicapReplay   // the node has restarted, and applies its log slowly
	handicapStopping // the node was allowed to stop, and is slow to exit
	handicapParted   // no follower reaches another
	handicapCount
)

var handicapNames = [handicapCount]string{
	"is down", "is cut off", "has a slow disk", "has a full disk", "replays its log slowly",
	"is stopping", "reaches only the leader, like all followers",
}

type leavingStep uint8

const (
	leavingOff      leavingStep = iota
	leavingPrepared             // the handicap has begun
	leavingAsked                // the leaver has been asked to leave
	leavingGone                 // the leaver was allowed to stop, or its removal has begun
)

type leavingTrial struct {
	step     leavingStep
	began    int64 // when the step began
	random   random
	handicap handicap
	isCured  bool

	weak, leaver *server
	op           api.AdminOp     // removes or replaces the leaver; "": the leaver is stopped
	reply        *api.AdminReply // the reply to the last request with op

	replayGoal raft.Index // with handicapReplay, the index up to which weak must replay its log
	signalled  raft.Index // the commit index when the leaver was asked to stop
	goal       int        // the commit index to reach after the leaver was let go
}

// leavingOver advances the trial, and reports whether it has ended.
func (w *world) leavingOver() bool {
	t := &w.leaving
	took := w.now - t.began
	switch t.step {
	case leavingOff:
		if w.Options.Seed%4 < 2 {
			return true
		}
		if !w.fitForLeavingTrial() {
			return w.now-w.phaseSince > trialPatience
		}
		w.beginLeaving()
	case leavingPrepared:
		if took > noticeTime {
			w.askToLeave()
		}
	case leavingAsked:
		w.awaitLeaving(took)
	case leavingGone:
		if len(w.check.committed) >= t.goal {
			w.endLeaving()
			return true
		}
		if took > commitsWithin {
			w.fail(mayLeave, "nothing is committed since n%d was let go, while n%d %s; %s", t.leaver.id,
				t.weak.id, handicapNames[t.handicap], w.diagnosis())
		}
		w.submitAtLeader()
	}
	return false
}

// fitForLeavingTrial reports whether all members are healthy voters, and none has a stale DNS
// entry. With stale entries, some members could not find each other after a restart.
func (w *world) fitForLeavingTrial() bool {
	isStopping := func(h *server) bool { return h.stopping != stopping{} }
	return w.fitForNarrowTrial() && len(w.moving.stale) == 0 &&
		!slices.ContainsFunc(w.hosts, isStopping)
}

func (w *world) beginLeaving() {
	t, l := &w.leaving, w.leader()
	*t = leavingTrial{step: leavingPrepared, began: w.now, random: random{w.Options.Seed << 41}}
	r := &t.random
	voters := w.machinesOf(w.check.latest())
	except := func(h *server) []*server {
		return slices.DeleteFunc(slices.Clone(voters), func(other *server) bool { return other == h })
	}
	t.weak = pick(r, except(l)...)
	t.leaver = pick(r, except(t.weak)...)
	t.handicap = handicap(r.below(int(handicapCount)))
	if w.plan.churn > 0 {
		t.op = pick(r, "", "", api.AdminRemove, api.AdminReplace)
	}
	w.trace.line(t.weak, "recovery test: %s", handicapNames[t.handicap])
	w.beginHandicap(l)
}

func (w *world) beginHandicap(leader *server) {
	t, h := &w.leaving, w.leaving.weak
	switch t.handicap {
	case handicapDown:
		h.ill = true
		h.crash(lifePower)
	case handicapIsolated:
		w.isolate(h, 0)
	case handicapSlowDisk:
		h.slow = h.local(int64(w.plan.raft.DiskTicks) * 10 * ms / 2)
	case handicapFullDisk:
		h.fared(host.ForShipment, "receive a snapshot", disk.Full(syscall.ENOSPC))
	case handicapReplay:
		for _, p := range leader.core.Status().Progress {
			if p.ID == h.id {
				t.replayGoal = min(p.Match, raft.Index(h.state.Point().Index))
			}
		}
		h.slowApplier(second, 1<<60)
		h.crash(lifeKilled)
	case handicapStopping:
		h.awaitStop(func() {})
	case handicapParted:
		for _, from := range w.hosts {
			for _, to := range w.hosts {
				w.net.cut[from.index][to.index] = from != to && from != leader && to != leader
			}
		}
	}
}

func (w *world) endHandicap() {
	t, h := &w.leaving, w.leaving.weak
	if t.isCured {
		return
	}
	t.isCured = true
	w.trace.line(h, "recovery test: is healthy again")
	w.net.heal()
	h.ill = false
	w.cure(h)
	switch t.handicap {
	case handicapFullDisk:
		h.fared(host.ForShipment, "receive a snapshot", nil)
	case handicapStopping:
		h.stop()
	}
}

func (w *world) askToLeave() {
	t := &w.leaving
	t.step = leavingAsked
	t.began = w.now
	if t.op != "" {
		t.requestDismissal()
		return
	}
	t.signalled = raft.Index(len(w.check.committed))
	t.leaver.awaitStop(func() {
		w.onLetGo()
		t.leaver.ill = true
		t.leaver.stop()
	})
}

func (t *leavingTrial) requestDismissal() {
	q := api.AdminRequest{Op: t.op, Node: uint64(t.leaver.id)}
	// A running replacement is only replaced by a request that names its incarnation.
	if t.reply != nil && t.reply.Code == api.CodeMemberExists {
		holder, _ := t.leaver.world.check.latest().Roster.Holder(q.Node)
		q.Incarnation = holder.Incarnation
	}
	t.reply = t.leaver.asked(q, uint64(leaveWithin/ms))
}

// awaitLeaving checks whether a leader has begun to remove or replace the leaver, and ends the
// handicap after handicapTime. took is the time since the request to leave.
func (w *world) awaitLeaving(took int64) {
	t := &w.leaving
	if l := w.leader(); t.op != "" && l != nil {
		if f := w.check.inForce(&l.record.handed); f.Joint() || !f.IsVoter(t.leaver.id) {
			w.onLetGo()
			return
		}
	}
	if took > handicapTime {
		w.endHandicap()
	}
	// A removal or replacement is refused while too few voters respond, so repeat the request once the
	// handicap has ended.
	if t.op != "" && t.isCured &&
		(t.reply.Code == api.CodeUnsafeChange || t.reply.Code == api.CodeMemberExists) {
		t.requestDismissal()
	}
	if took > handicapTime+leaveWithin {
		w.fail(mayLeave, "n%d is not let go, although all are healthy; %s", t.leaver.id, w.diagnosis())
	}
}

// onLetGo is called when the leaver is allowed to stop, or its removal or replacement begins. It
// checks that a majority without the leaver is fit to commit.
func (w *world) onLetGo() {
	t := &w.leaving
	voters := 0
	var fit []*server
	for _, h := range w.machinesOf(w.check.latest()) {
		if h != t.leaver || t.op == "" { // a stopped leaver remains a voter; a removed one does not
			voters++
		}
		if h != t.leaver && w.isFitToCommit(h) {
			fit = append(fit, h)
		}
	}
	hasMajority := func(leader *server) bool {
		linked := 0
		for _, h := range fit {
			if !w.net.cut[leader.index][h.index] && !w.net.cut[h.index][leader.index] {
				linked++
			}
		}
		return linked > voters/2
	}
	if !slices.ContainsFunc(fit, hasMajority) {
		w.fail(mayLeave, "n%d is let go, although n%d %s; %s", t.leaver.id, t.weak.id,
			handicapNames[t.handicap], w.diagnosis())
	}
	w.reachIf(t.isCured, markLeftAfter)
	w.reachIf(!t.isCured, markLeftBeside)
	t.step = leavingGone
	t.began = w.now
	t.goal = len(w.check.committed) + 3 // a membership change or an election commits fewer
	t.weak.slow = 0                     // with a slow disk, a fit node could lose every election
}

func (w *world) isFitToCommit(h *server) bool {
	t := &w.leaving
	isReplaying := h == t.weak && h.core != nil && raft.Index(h.state.Point().Index) < t.replayGoal
	return h.up && h.core != nil && !h.stopping.isLetGo && h.events.Space != api.SpaceNone &&
		h.record.durable.last() >= t.signalled && !isReplaying
}

// submitAtLeader sends a write, because the clients may only be reading.
func (w *world) submitAtLeader() {
	c := &w.clients
	if l := w.leader(); l != nil && l != w.leaving.leaver {
		c.all = append(c.all, client{op: -1})
		c.fresh(len(c.all)-1, l, true, 1000)
	}
}

func (w *world) endLeaving() {
	w.endHandicap()
	w.leaving.leaver.ill = false
	w.leaving.leaver.restart()
}
