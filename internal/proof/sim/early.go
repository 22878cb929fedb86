package sim

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// earlyReserve is the property of the attempts that sleeping reserves make right behind a push. The
// package documentation lists its rules.
const earlyReserve = "Early Reserve"

var (
	markEarly         = newMark("early reserve")
	markEarlyServed   = newMark("early served")     // the attempt got an item
	markEarlyInTxn    = newMark("early behind txn") // its push was a step of a transaction
	markEarlyLeft     = newMark("early and left")   // its client left during the attempt
	markEarlyResent   = newMark("early, new term")  // its leader was lost during the attempt
	markEarlyUnknown  = newMark("early unknown")    // it ended with an unknown outcome
	markEarlyRefused  = newMark("early refused")    // the log refused it for another cause than no item
	markEarlyItemNext = newMark("early, item next") // it found nothing, just before an item came

	// These marks tell why an early attempt has found nothing.
	markEarlyPushRefused = newMark("early: no push")    // the log refused the push
	markEarlyDuplicate   = newMark("early: duplicate")  // by its idempotency key
	markEarlyNoneAdded   = newMark("early: none added") // as for a unique name that is taken
	markEarlyPaused      = newMark("early: paused")
	markEarlyLimited     = newMark("early: at limit")
	markEarlyParked      = newMark("early: parked")
)

// earlyRecord is the simulator's record of a blocking request, for the checks in this file.
type earlyRecord struct {
	isEarly   bool   // its latest proposal is an early attempt
	isOpen    bool   // the node has not yet applied that early attempt
	feeder    int    // the ticket of the write that the early attempt follows
	term      uint64 // the node's term at the early attempt
	startedAt uint64 // of the early attempt, in ms of the node's clock
	isHeld    bool   // the last offer that its queue received was of a paused or limited stack
}

// earlyTurn is the simulator's record of one loop turn of a node.
type earlyTurn struct {
	feeders  []int // the tickets of the writes that feed a queue
	attempts []int // the tickets of the requests that have made an early attempt
	sleepers []int // the tickets of the requests that slept when the turn began, in order

	// foundNothing is the ticket of a request whose early attempt the turn reports as not ready, or 0.
	foundNothing int
	// passedBy is the ticket of a later reserve that was proposed before foundNothing was, or 0.
	passedBy int
}

// queuedTickets returns the tickets of the requests in the wait queues of a node, in order of
// arrival. If onlyAsleep is true, it omits the requests that are awake.
func queuedTickets(h *server, onlyAsleep bool) (tickets []int) {
	h.node.Queued(func(t replica.Ticket, _ api.RequestID, sleeps bool) {
		if sleeps || !onlyAsleep {
			tickets = append(tickets, int(t))
		}
	})
	return tickets
}

// beginEarlyTurn records the inputs of a loop turn, before the node handles them.
func (c *clients) beginEarlyTurn(h *server, e *host.Events) {
	c.turn = earlyTurn{}
	if c.world.truth.store == nil || h.record.rolledBack {
		return
	}
	for i := range e.Writes {
		if e.Writes[i].Feeds != nil {
			c.turn.feeders = append(c.turn.feeders, int(e.Writes[i].Ticket))
		}
	}
	for _, t := range e.Cancelled {
		c.world.reachIf(c.attempts[t-1].early.isOpen, markEarlyLeft)
	}
	if len(e.Applied) == 0 {
		return
	}
	c.turn.sleepers = queuedTickets(h, true)
	for _, t := range queuedTickets(h, false) {
		a := &c.attempts[t-1]
		for i := range e.Applied {
			a.recordOffers(&e.Applied[i])
		}
		result := c.closeEarlyAttempt(h, a)
		// The offers of an earlier report have come before the attempt in the log.
		if result != nil && result.Code == api.CodeMustWait && includesEntry(&e.Applied[0], result.Index) {
			c.turn.foundNothing = t
		}
	}
}

// includesEntry reports whether the applier's report includes the entry at index.
func includesEntry(applied *host.Applied, index uint64) bool {
	isEntry := func(d statemachine.EntryDone) bool { return d.Index == index }
	return slices.ContainsFunc(applied.Entries, isEntry)
}

// recordOffers records whether the last offer for a blocked request was of a paused or limited stack.
func (a *attempt) recordOffers(applied *host.Applied) {
	for i := range applied.Entries {
		for _, o := range applied.Entries[i].Offers {
			if o.Class == 0 && o.Count+o.Room > 0 && slices.Equal(a.wait.Names, []string{o.Name}) {
				a.early.isHeld = o.Paused || o.Limited
			}
		}
	}
	if applied.Restored != nil {
		a.early.isHeld = false
	}
}

// closeEarlyAttempt counts the marks of a request's early attempt once its node has applied it. It
// returns the result, or nil if the request has no such attempt.
func (c *clients) closeEarlyAttempt(h *server, a *attempt) *api.Result {
	w := c.world
	if !a.early.isOpen {
		return nil
	}
	result := w.truth.Result(a.named)
	if result == nil || result.Index > h.state.Point().Index {
		return nil
	}
	a.early.isOpen = false
	w.reachIf(uint64(h.core.Status().Hard.CurrentTerm) > a.early.term, markEarlyResent)
	switch {
	case result.Outcome == api.Applied:
		w.reach(markEarlyServed)
	case result.Code != api.CodeMustWait:
		w.reach(markEarlyRefused)
	default:
		c.markWhyNothing(a, result.Index)
	}
	return result
}

// markWhyNothing counts the reason why the early attempt in the entry at index has found no item.
func (c *clients) markWhyNothing(a *attempt, index uint64) {
	w := c.world
	push := w.truth.Result(c.attempts[a.early.feeder-1].named)
	supply := w.truth.store.Available(index, c.names[w.plan.stacks])
	w.reachIf(push == nil || push.Outcome != api.Applied, markEarlyPushRefused)
	w.reachIf(push != nil && push.Replayed, markEarlyDuplicate)
	w.reachIf(push != nil && push.Outcome == api.Applied && !push.Replayed &&
		supply.Items+supply.Parked == 0, markEarlyNoneAdded)
	w.reachIf(supply.Items > 0 && supply.Paused, markEarlyPaused)
	w.reachIf(supply.Items > 0 && supply.Limited && !supply.Paused, markEarlyLimited)
	w.reachIf(supply.Items == 0 && supply.Parked > 0, markEarlyParked)
}

// checkProposal checks the proposal of a write, which may be an early attempt.
func (c *clients) checkProposal(h *server, ticket int) {
	a := &c.attempts[ticket-1]
	a.early.isEarly = h.node.IsEarlyAttempt(replica.Ticket(ticket))
	a.early.isOpen = a.early.isEarly
	if !a.early.isEarly {
		c.recordPassing(h, ticket)
		return
	}
	c.world.reach(markEarly)
	c.disturbEarlyAttempt(h, ticket)
	c.turn.attempts = append(c.turn.attempts, ticket)
	status := h.core.Status()
	a.early.term = uint64(status.Hard.CurrentTerm)
	a.early.startedAt = h.clock()
	op := &c.ops[a.op]
	switch {
	case !c.world.truth.store.Redelivers(op.command):
		h.fail(earlyReserve, "makes an early attempt for the %v, whose item would not return", op)
	case a.early.isHeld:
		h.fail(earlyReserve, "makes an early attempt for the %v on a paused or limited stack", op)
	case status.Leader == 0:
		h.fail(earlyReserve, "makes an early attempt for the %v without a leader", op)
	}
	for _, t := range queuedTickets(h, false) {
		if earlier := &c.attempts[t-1]; t < ticket && a.competesWith(earlier) {
			h.fail(earlyReserve, "makes an early attempt for the %v, ahead of the %v", op,
				&c.ops[earlier.op])
		}
	}
}

// competesWith reports whether two blocking requests wait in a common queue.
func (a *attempt) competesWith(other *attempt) bool {
	isShared := func(name string) bool { return slices.Contains(other.wait.Names, name) }
	return a.class == other.class && slices.ContainsFunc(a.wait.Names, isShared)
}

// recordPassing records whether an ordinary attempt passes the request whose early attempt has
// found nothing in this turn.
func (c *clients) recordPassing(h *server, ticket int) {
	turn := &c.turn
	if turn.foundNothing == 0 || turn.passedBy != 0 {
		return
	}
	if ticket == turn.foundNothing {
		c.world.reach(markEarlyItemNext)
		turn.foundNothing = 0
		return
	}
	a, first := &c.attempts[ticket-1], &c.attempts[turn.foundNothing-1]
	isUndecided := c.world.truth.Fate(a.identity.RequestID(), h.state.Point().Index).State ==
		api.FateAbsent
	// A request is also proposed when its wait ends, or when another request has decided its outcome.
	wasOffered := slices.Contains(turn.sleepers, ticket) && isUndecided &&
		h.clock() < a.takenAt+a.wait.AtMostMs
	if wasOffered && a.pausable && len(a.wait.Names) == 1 && a.competesWith(first) {
		turn.passedBy = ticket
	}
}

// endEarlyTurn checks the early attempts of a node that has finished a loop turn.
func (c *clients) endEarlyTurn(h *server, ticked bool) {
	turn := &c.turn
	if turn.passedBy != 0 && !c.attempts[turn.foundNothing-1].answered {
		h.fail(earlyReserve, "wakes the %v ahead of the %v, whose early attempt has found nothing",
			&c.ops[c.attempts[turn.passedBy-1].op], &c.ops[c.attempts[turn.foundNothing-1].op])
	}
	for _, ticket := range turn.attempts {
		c.checkFeeder(h, &c.attempts[ticket-1])
	}
	if ticked {
		c.checkCutOff(h)
	}
	c.turn = earlyTurn{}
}

// checkFeeder checks that an early attempt of this turn follows a write that feeds its queue, and
// that the node has not refused. So there is no early attempt without a push in the same batch.
func (c *clients) checkFeeder(h *server, a *attempt) {
	for _, t := range c.turn.feeders {
		feeder := &c.attempts[t-1]
		command := c.ops[feeder.op].command
		feeds := slices.ContainsFunc(c.world.truth.store.Feeds(command), func(name string) bool {
			return slices.Contains(a.wait.Names, name)
		})
		if feeds && !feeder.answered {
			a.early.feeder = t
			c.world.reachIf(c.world.truth.store.IsTransaction(command), markEarlyInTxn)
			return
		}
	}
	h.fail(earlyReserve, "makes an early attempt for the %v behind no push", &c.ops[a.op])
}

// checkCutOff checks that an early attempt does not hold its client at a node that is cut off for
// longer than a sleeping request would (api.Wait.EndIfCutOff).
func (c *clients) checkCutOff(h *server) {
	const cutOffMs, slackMs = 3000, 1000
	limitMs := 2*h.memberClock().Election + cutOffMs + slackMs
	if h.replica.StaleMs() < limitMs {
		return
	}
	for _, t := range queuedTickets(h, false) {
		a := &c.attempts[t-1]
		if a.early.isOpen && a.wait.EndIfCutOff && h.clock()-a.early.startedAt >= limitMs {
			h.fail(earlyReserve, "holds the %v although it has been cut off for %d ms", &c.ops[a.op],
				h.replica.StaleMs())
		}
	}
}

// checkEarlyAnswer checks that the refusal of an early attempt has not ended its request's wait.
func (c *clients) checkEarlyAnswer(h *server, a *attempt, result *api.Result) {
	if !a.early.isEarly {
		return
	}
	c.world.reachIf(result.Outcome == api.Unknown, markEarlyUnknown)
	isOfAttempt := result.Serial == a.named.Serial
	if isOfAttempt && result.Outcome == api.NotApplied && result.Code != api.CodeLargeReply {
		h.fail(earlyReserve, "fails the %v with %s, the refusal of its early attempt", &c.ops[a.op],
			result.Code)
	}
}

// checkOffers checks that an entry wakes no more requests than the awaited stack has items at its
// end. Otherwise each early attempt that succeeds would be followed by attempts in vain.
func (t *truth) checkOffers(h *server, d *statemachine.EntryDone) {
	w := t.world
	if t.store == nil || w.plan.waits == 0 {
		return
	}
	queue := w.clients.names[w.plan.stacks]
	for _, o := range d.Offers {
		if o.Name != queue || o.Class != 0 {
			continue
		}
		if items := t.store.Available(d.Index, queue).Items; uint64(max(o.Count, o.Room)) > items {
			h.fail(earlyReserve, "offers %+v in entry %d, which leaves %d items", o, d.Index, items)
		}
	}
}
