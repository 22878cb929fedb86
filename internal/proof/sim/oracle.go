package sim

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/proof/logmodel"
)

// What clients rely on.
const (
	exactlyOnce     = "Exactly Once"    // executed once if acknowledged, never if refused
	linearizability = "Linearizability" // in real-time order
	rightAnswer     = "Right Answer"    // what the log says happened
	honestAge       = "Honest Age"      // no stale read is older than it says, or than was wanted
)

// executed checks a request of the log that took effect, now or before.
func (c *clients) executed(b *api.Batch, r *api.Request, result *api.Result) {
	w, named := c.world, api.RequestID{Node: b.Node, Boot: b.Boot, Serial: r.Serial}
	ticket := c.tickets[named]
	if ticket == 0 {
		w.fail(exactlyOnce, "entry %d holds request %v, which no client sent", w.truth.Index, named)
	}
	a := &c.attempts[ticket-1]
	op := &c.ops[a.op]
	switch {
	case r.Identity != a.identity || r.Kind != op.kind || !bytes.Equal(r.Command, op.command):
		w.fail(exactlyOnce, "entry %d holds request %v as %+v; it is the %v, by %+v", w.truth.Index,
			named, r, op, a.identity)
	case result.Replayed && (op.done == nil || op.done.Op != result.Op):
		w.fail(exactlyOnce, "the %v gets the reply to op %d at entry %d; it took effect as %+v", op,
			result.Op, w.truth.Index, op.done)
	case result.Replayed:
		return
	case a.outcome == api.NotApplied:
		w.fail(exactlyOnce, "the %v takes effect at entry %d by attempt %d, although its client was "+
			"told that the attempt was not applied", op, result.Index, ticket)
	case a.strict != nil && !r.Try:
		w.fail(strictWait, "the %v takes effect at entry %d, whether it is ready or not", op,
			result.Index)
	case op.done != nil:
		w.fail(exactlyOnce, "the %v takes effect at entry %d and at entry %d", op, op.done.Index,
			result.Index)
	case result.Index <= op.floor:
		w.fail(linearizability, "the %v takes effect at entry %d, but began after entry %d was "+
			"acknowledged", op, result.Index, op.floor)
	}
	c.checkPromises(named, &a.identity, result)
	if r.Identity.Key == "" || !w.truth.isStoreCommand(r) ||
		!w.truth.store.IsProvisional(r.Command, result.Reply) {
		op.done = result
	}
}

// dropped is told of a request whose result is not kept any more: nobody can ask for it.
func (c *clients) dropped(named api.RequestID) {
	// One that was sent again has another name, and nobody was told the one before.
	ticket := c.tickets[named]
	if ticket == 0 {
		return
	}
	if a := &c.attempts[ticket-1]; a.outcome == api.Unknown && a.named == named {
		c.world.fail(rightAnswer, "the result of request %v is dropped at entry %d, although its "+
			"client was told that the outcome is unknown", named, c.world.truth.Index)
	}
}

// attemptOf is the attempt that an answer of h is for. There is one answer to each.
func (c *clients) attemptOf(h *server, ticket replica.Ticket) *attempt {
	if ticket == 0 || int(ticket) > len(c.attempts) {
		h.fail(rightAnswer, "answers ticket %d, which it never received", ticket)
	}
	a := &c.attempts[ticket-1]
	if a.node != h.index || a.boot != h.boot || a.answered {
		h.fail(rightAnswer, "answers ticket %d twice, or a ticket of n%d or of another boot", ticket,
			a.node+1)
	}
	a.answered = true
	return a
}

// onAnswer checks what a client is told of a write, whether it still waits or not.
func (c *clients) onAnswer(h *server, ticket replica.Ticket, result *api.Result) {
	w := c.world
	a := c.attemptOf(h, ticket)
	op := &c.ops[a.op]
	w.trace.line(h, "answers #%d, %v: %s %s index=%d op=%d", ticket, op, outcomes[result.Outcome],
		result.Code, result.Index, result.Op)
	w.Digest = mix(w.Digest, uint64(ticket)<<8|uint64(result.Outcome))
	a.outcome = result.Outcome
	c.checkAnswer(h, a, op, result)
	c.checkEarlyAnswer(h, a, result)
	if result.Outcome != api.Unknown {
		op.open--
	}
	if x := &c.all[op.client]; !x.waiting || x.ticket != ticket {
		return
	}
	if result.Outcome == api.Applied {
		op.result = *result
		w.moment(h)
		c.floor = max(c.floor, result.Index)
	}
	if result.Outcome == api.Unknown {
		c.retryByID(op, a)
	}
	op.code = result.Code
	h.observeAnswer(a, op, result)
	c.settle(op.client, result.Outcome)
}

// checkAnswer compares what a client is told of a write with what came of it in the log.
func (c *clients) checkAnswer(h *server, a *attempt, op *operation, result *api.Result) {
	w, want := c.world, c.world.truth.Result(a.named)
	refused := result.Outcome == api.NotApplied
	switch {
	case result.Outcome == api.Unknown:
		w.reach(markUnknown)
		return
	case refused == (want != nil && want.Outcome == api.Applied):
		h.fail(exactlyOnce, "answers the %v with %+v; the log says %+v", op, *result, want)
	case refused && result.Index == 0: // it did not come to the log
	case want == nil || !logmodel.SameResult(result, want):
		h.fail(rightAnswer, "answers the %v with %+v, %s; the log says %+v", op, *result,
			w.truth.format(result.Reply), want)
	}
	switch {
	case refused:
		c.refusedFor(h, a, result)
	case !result.Replayed:
	case a.waits:
		w.reach(markWaitRepeated)
	case result.Index <= h.restoredAt && op.seq > 0:
		w.reach(markRestoredSession)
	case result.Index <= h.restoredAt:
		w.reach(markRestoredReply)
	}
	if refused || op.kind != api.FenceRequest && op.kind != api.FreeRequest {
		return
	}
	f, _ := api.DecodeFate(result.Reply)
	c.learns(*op.about, f.State)
	if op.kind == api.FenceRequest {
		c.fencedByID(*op.about, f.State)
	}
	if key := op.about.Key; key != "" && op.kind == api.FreeRequest && !op.freed {
		op.freed = true // once for each
		if f.State == api.FateApplied && op.about.Scope == "" {
			c.freed = append(c.freed, key)
		}
	}
}

// onRead checks what a reader is told.
func (c *clients) onRead(h *server, ticket replica.Ticket, result *api.ReadResult) {
	w := c.world
	a := c.attemptOf(h, ticket)
	op := &c.ops[a.op]
	w.Digest = mix(w.Digest, uint64(ticket)<<32^result.Index)
	w.trace.line(h, "answers #%d, %v: %s index=%d", ticket, op, result.Code, result.Index)
	outcome := api.NotApplied
	if result.Code == "" {
		outcome = api.Applied
		c.checkRead(h, a, op, result)
		w.reachIf(result.Index > h.state.Point().Index, markElsewhere)
	}
	if x := &c.all[op.client]; x.waiting && x.ticket == ticket {
		op.result.Reply, op.code = result.Reply, result.Code
		c.floor = max(c.floor, result.Index)
		c.settle(op.client, outcome)
	}
}

func (c *clients) checkRead(h *server, a *attempt, op *operation, result *api.ReadResult) {
	w := c.world
	if op.stale {
		w.reach(markStale)
		w.check.ages(h, a, result)
	}
	c.checkReadAt(h, a, result, op.stale)
	if floor := w.truth.ContextAt(a.floor).LogTime; a.needsTime && result.LogTime < floor {
		h.fail(rightAnswer, "reads at log time %d; an entry of log time %d was acknowledged before "+
			"the read began", result.LogTime, floor)
	}
	if op.about != nil {
		c.checkPending(h, a, result.Reply)
		c.checkFate(h, *op.about, result.Reply, result.Index)
		return
	}
	want := w.truth.answer(op.command, result.Index)
	if want != nil && !bytes.Equal(result.Reply, want) {
		h.fail(rightAnswer, "reads %s at entry %d (stale: %v): %s; the log says %s", c.names[op.stack],
			result.Index, op.stale, w.truth.format(result.Reply), w.truth.format(want))
	}
}

// checkReadAt checks which entries a read has seen.
func (c *clients) checkReadAt(h *server, a *attempt, result *api.ReadResult, stale bool) {
	switch at := result.Index; {
	case !stale && at < a.floor:
		h.fail(linearizability, "reads at entry %d; entry %d was acknowledged before the read began", at,
			a.floor)
	case at < a.options.MinIndex:
		h.fail(rightAnswer, "reads at entry %d, below the minimum index %d", at, a.options.MinIndex)
	case at > c.world.truth.Index:
		h.fail(stateMachineSafety, "reads at entry %d, which is not committed", at)
	}
}

const (
	maxStaleMs = 300 // that some readers take
	ageSlackMs = 2   // for fractions
)

// ages checks what a node says of the age of what it shows: it has everything that anybody knew to
// be committed so long before, by its own clock, or before it was asked.
func (c *checker) ages(h *server, a *attempt, r *api.ReadResult) {
	if int(r.Index) < len(c.committed) {
		missing := c.committed[r.Index].at
		age := uint64(max(0, h.watch.now(a.shown)-h.watch.now(missing)) / ms)
		if missing < min(a.shown, a.began) && r.StaleMs+ageSlackMs < age {
			h.fail(honestAge, "reports a stale read as %d ms old, but it lacks entry %d, which was "+
				"committed %d ms earlier", r.StaleMs, r.Index+1, age)
		}
	}
	if most := a.options.MaxStaleMs; most != 0 && r.StaleMs > most {
		h.fail(honestAge, "serves a stale read that is %d ms old, above the limit of %d ms", r.StaleMs,
			most)
	}
}
