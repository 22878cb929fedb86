package sim

import (
	"cmp"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// This trial simulates links of low bandwidth. Simulated entries are small, so the trial declares
// some entries and batches large. Sending a large one occupies its connection for several election
// timeouts. Nothing else fails meanwhile, except that one connection of the leader breaks in some
// runs. In a second step, the leader's links drop all entries, and carry everything else.

// narrowLink is the property that slow entries cause no election, no stalled reads and no needless
// resending, and that a leader whose entries do not arrive at all is replaced.
const narrowLink = "Narrow Link"

const (
	largeTime    = 1500 * ms // how long a large entry or batch occupies its connection
	largeEntries = 2         // how many of the leader's next entries count as large

	maxRoundGap = second // longest gap between answers to a follower's ReadIndex rounds
	// narrowTime is the minimum duration of the step narrowSlow. It is also how long the step
	// narrowDropping waits for the leader to send an entry.
	narrowTime = 4 * second
	// replaceWithin is the time in which a leader whose entries are dropped must be replaced. It
	// allows for a clock at half speed.
	replaceWithin = 6 * second
)

var (
	markLargeEntry     = newMark("large entry")     // sending it outlasted an election timeout
	markLargeBatch     = newMark("large batch")     // a follower forwarded a slow batch
	markLargeProbe     = newMark("large probe")     // a connection broke during a large entry
	markEntriesDropped = newMark("entries dropped") // a leader was replaced for lost entries
)

type narrowStep uint8

const (
	narrowOff      narrowStep = iota
	narrowSlow                // large entries and batches are slow: the leader must stay
	narrowDropping            // the leader's entries are dropped: it must be replaced
)

type narrowTrial struct {
	step      narrowStep
	began     int64 // when the step began
	leader    *server
	term      raft.Term
	elections int        // world.elections when the trial began
	first     raft.Index // the index of the first large entry
	droppedAt int64      // when the first entry was dropped; 0: none was
	peers     [hostsMax]narrowPeer
}

// narrowPeer holds the trial's records about one follower.
type narrowPeer struct {
	answeredAt int64 // when it last got the answer to a ReadIndex round

	copies    [largeEntries]int // how often each large entry was sent to it
	isProbed  bool              // the trial has broken the leader's connection to it
	batch     uint64            // the number of its large batch; 0: it has sent none
	mayResend bool              // one of its batches was refused, dropped, or lost before the trial
	mayFill   bool              // it may resend its large batch once, to fill a gap in the log

	watch    wire.EntryWatch // watches its entry connection from the leader
	bulkSent uint64
}

// narrowOver advances the trial, and reports whether it has ended.
func (w *world) narrowOver() bool {
	t := &w.narrow
	switch t.step {
	case narrowOff:
		if w.Options.Seed%4 >= 2 {
			return true
		}
		if !w.fitForNarrowTrial() {
			return w.now-w.phaseSince > trialPatience
		}
		w.beginNarrow()
	case narrowSlow:
		w.checkNarrow()
		if w.now-t.began > narrowTime && !w.net.held(w.now) {
			w.trace.line(t.leader, "recovery test: its links drop all entries")
			t.step = narrowDropping
			t.began = w.now
		}
	case narrowDropping:
		return w.droppingOver()
	}
	return false
}

// fitForNarrowTrial reports whether all voters have caught up, so that none needs a snapshot.
func (w *world) fitForNarrowTrial() bool {
	if !w.fitForApplyTrial() {
		return false
	}
	for _, p := range w.leader().core.Status().Progress {
		if p.State != raft.ProgressReplicate {
			return false
		}
	}
	return true
}

func (w *world) beginNarrow() {
	l := w.leader()
	s := l.core.Status()
	w.trace.line(l, "recovery test: the links are narrow")
	w.narrow = narrowTrial{
		step: narrowSlow, began: w.now, leader: l, term: s.Hard.CurrentTerm, elections: w.elections,
		first: s.LastIndex + 1,
	}
	for i := range w.narrow.peers {
		p := &w.narrow.peers[i]
		p.answeredAt = w.now
		p.watch.ElectionMs = l.memberClock().Election
	}
	// Always break a connection if MaxAppendBytes is 1, because no probe can then carry an entry.
	if w.Options.Seed%4 == 1 || w.plan.raft.MaxAppendBytes == 1 {
		w.always(largeTime/2, w.breakInLargeEntry)
	}
}

// breakInLargeEntry breaks the leader's connection to a follower, which is dialed again at once.
func (w *world) breakInLargeEntry() {
	t := &w.narrow
	for _, h := range w.machinesOf(w.check.latest()) {
		p := &t.peers[h.index]
		if h == t.leader || p.copies[0] == 0 {
			continue
		}
		w.reach(markLargeProbe)
		w.trace.line(t.leader, "recovery test: lost the connection to n%d", h.id)
		w.net.severed[t.leader.index][h.index] = w.agenda.planned
		w.net.lanes[t.leader.index][h.index] = lanes{}
		p.copies = [largeEntries]int{}
		p.isProbed = true
		p.watch = wire.EntryWatch{ElectionMs: p.watch.ElectionMs}
		p.bulkSent = 0
		t.leader.events.Lost = append(t.leader.events.Lost, h.id)
		t.leader.wake()
		return
	}
}

// checkNarrow checks that the leader keeps its term, and keeps answering each follower's ReadIndex
// rounds.
func (w *world) checkNarrow() {
	t := &w.narrow
	for _, h := range w.machinesOf(w.check.latest()) {
		s := h.core.Status()
		if s.Hard.CurrentTerm != t.term || s.Leader != t.leader.id {
			h.fail(narrowLink, "no longer follows n%d in term %d, although nothing has failed; %s",
				t.leader.id, t.term, w.diagnosis())
		}
		if gap := w.now - t.peers[h.index].answeredAt; h != t.leader && gap > maxRoundGap {
			h.fail(narrowLink, "has had no answer to a round of reads for %d ms", gap/ms)
		}
	}
}

// droppingOver reports whether the step narrowDropping has ended: another leader has committed an
// entry, or there was no entry to drop. It fails the run if the leader is not replaced in time.
func (w *world) droppingOver() bool {
	t, l := &w.narrow, w.leader()
	switch {
	case l != nil && l != t.leader && l.seen.status.CommittedTerm:
		w.reach(markEntriesDropped)
		w.elections = t.elections
		return true
	case t.droppedAt == 0:
		return w.now-t.began > narrowTime
	case w.now-t.droppedAt > replaceWithin:
		w.fail(narrowLink, "no other leader for %d ms, although no entry of n%d arrives; %s",
			(w.now-t.droppedAt)/ms, t.leader.id, w.diagnosis())
	}
	return false
}

// sayNarrow sends a message during the trial, in place of the method say. In the step narrowSlow it
// delays large messages. In narrowDropping it drops the messages on the leader's entry connections.
func (w *world) sayNarrow(p packet, m wire.Message) {
	t, from, to := &w.narrow, p.conn.from, p.conn.to
	on, arrives := p.lane(), p.arrives
	if t.step == narrowSlow && w.countLarge(from, to, m) {
		on.free = max(on.free, w.now) + largeTime
	}
	if from == t.leader {
		peer := &t.peers[to.index]
		if p.isBulk {
			peer.bulkSent++
		}
		if p.isBulk && t.step == narrowDropping {
			t.droppedAt = cmp.Or(t.droppedAt, w.now)
			return
		}
		tally := peer.bulkSent
		arrives = func() { w.arrivesFromLeader(p, m, tally) }
	} else if forward, isForward := m.Peer.(api.Forward); isForward {
		arrives = func() { w.batchArrives(p, forward) }
	}
	w.sendAfter(max(0, on.free-w.now), on, from, to, arrives)
}

// batchArrives delivers a forwarded batch. A leader drops a batch whose time is more than a retry
// interval ahead of its own clock, which happens if the two clocks run at very different speeds.
// Such a batch is lost, and not only slow.
func (w *world) batchArrives(p packet, m api.Forward) {
	if int64(m.EncodedAt-p.conn.to.clock()) > int64(w.plan.retryMs) {
		w.narrow.peers[p.conn.from.index].mayResend = true
	}
	p.arrives()
}

// arrivesFromLeader delivers a message from the leader, as the receiver in package transport does.
// tally is how many messages the leader had sent on the entry connection by then. Where the real
// receiver would hold a message back, this one drops it.
func (w *world) arrivesFromLeader(p packet, m wire.Message, tally uint64) {
	t, to := &w.narrow, p.conn.to
	if t.step == narrowOff {
		p.arrives()
		return
	}
	peer, now := &t.peers[to.index], to.clock()
	if p.isBulk || w.net.lanes[t.leader.index][to.index].entries.free > w.now {
		peer.watch.OnBytes(now)
	}
	if p.isBulk {
		peer.watch.OnMessages(1)
	} else {
		peer.watch.OnTally(now, tally)
	}
	if !p.isBulk && peer.watch.IsStalled(now) {
		return
	}
	if answer, isAnswer := m.Peer.(api.ReadAnswer); isAnswer && answer.OK {
		peer.answeredAt = w.now
	}
	p.arrives()
}

// countLarge reports whether a message counts as large: it carries a large entry, or the first
// batch that a follower forwards in the trial. It fails the run if that entry or batch is sent
// again without reason.
func (w *world) countLarge(from, to *server, m wire.Message) bool {
	if m.Raft != nil {
		a, _ := m.Raft.Body.(raft.AppendEntries)
		return w.countLargeEntries(to, a.Entries)
	}
	switch body := m.Peer.(type) {
	case api.Refusal:
		w.narrow.peers[to.index].mayResend = true
	case api.Forward:
		return w.countLargeBatch(from, body)
	}
	return false
}

func (w *world) countLargeEntries(to *server, entries []raft.Entry) (isLarge bool) {
	t, peer := &w.narrow, &w.narrow.peers[to.index]
	for _, e := range entries {
		if e.Index < t.first || e.Index >= t.first+largeEntries {
			continue
		}
		w.reach(markLargeEntry)
		isLarge = true
		allowed := 1
		if peer.isProbed && len(e.Data) <= 2*w.plan.raft.MaxAppendBytes {
			allowed = 2 // the first probe after the break may carry the entry too
		}
		copies := &peer.copies[e.Index-t.first]
		*copies++
		if *copies > allowed {
			t.leader.fail(narrowLink, "sends entry %d to n%d again, although it is only slow", e.Index,
				to.id)
		}
	}
	return isLarge
}

func (w *world) countLargeBatch(from *server, m api.Forward) (isLarge bool) {
	peer := &w.narrow.peers[from.index]
	_, _, number := api.BatchName(m.Batch)
	switch {
	case peer.batch == 0:
		w.reach(markLargeBatch)
		peer.batch = number
		// If later batches were forwarded before the trial, this is a copy of a lost batch. The log may
		// have skipped the later ones, which justifies one more copy (replica/origin.go: fillGap).
		peer.mayFill = from.forwarded > number
		return true
	case number < peer.batch:
		peer.mayResend = true // an earlier batch was lost, so later ones must be resent
	case number == peer.batch && peer.mayFill:
		peer.mayFill = false
	case number == peer.batch && !peer.mayResend:
		from.fail(narrowLink, "forwards batch %d again, although it is only slow", number)
	}
	return false
}

// recordForward records the number of a batch that this node forwards outside the trial. It ignores
// all other messages.
func (h *server) recordForward(m api.PeerMessage) {
	if forward, isForward := m.(api.Forward); isForward {
		_, _, number := api.BatchName(forward.Batch)
		h.forwarded = max(h.forwarded, number)
	}
}
