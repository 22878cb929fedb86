package sim

import (
	"bytes"
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/proof/workload"
)

// noOfferLost: as far as a node has applied the log, nobody sleeps there whose answer is known, nor
// for what is there while fewer than that are awake to get it.
const noOfferLost = "No Offer Lost"

// wait lets an attempt wait for an item.
func (c *clients) wait(ticket replica.Ticket, a *attempt) *api.Wait {
	w, r := c.world, &c.random
	if w.Options.Application != nil {
		return c.waitStrictly(ticket, a)
	}
	atMost, timeout := pick(r, uint64(100), 2000, 10_000), pick(r, 30, 300, a.timeoutMs)
	if w.healing {
		atMost, timeout = 200, a.timeoutMs
	}
	wait := new(w.truth.store.Awaited(c.ops[a.op].command))
	wait.AtMostMs, wait.TimeoutMs, a.pausable = atMost, timeout, wait.Pausable
	wait.EndIfCutOff = wait.Pausable && ticket%2 == 0
	a.wait = *wait
	// It may look, recall, try, review and ask at its end.
	a.waits, a.class, a.group, a.timeoutMs = true, wait.Class, wait.Group, atMost+8*wait.TimeoutMs
	// A client is tired by its own clock. By that of a slow node which stands still it would wait for
	// more than a minute, and where nobody else asks for anything, nothing gets done meanwhile.
	patience, unnoticed := int64(atMost+3*wait.TimeoutMs)*ms+3*second, false
	if r.below(4) == 0 { // its node notices, or does not
		patience, unnoticed = r.between(0, 2*int64(atMost)*ms), r.below(2) > 0
	}
	c.crowded = w.hosts[a.node]
	w.always(patience, func() { c.onHangUp(uint64(ticket), unnoticed) })
	return wait
}

// onHangUp lets a client go that is tired of waiting. Its node notices, or waits on in its name.
func (c *clients) onHangUp(ticket uint64, unnoticed bool) {
	a := &c.attempts[ticket-1]
	i := c.ops[a.op].client
	if x := &c.all[i]; !x.waiting || uint64(x.ticket) != ticket {
		return
	}
	if !unnoticed {
		c.leaves(ticket)
	}
	c.settle(i, api.Unknown)
}

// leaves lets a node notice that a client has left.
func (c *clients) leaves(ticket uint64) {
	a := &c.attempts[ticket-1]
	if h := c.world.hosts[a.node]; h.boot == a.boot {
		h.events.Cancelled = append(h.events.Cancelled, replica.Ticket(ticket))
	}
}

// checkLook checks what a node found for a client who may have to wait.
func (c *clients) checkLook(h *server, client replica.Ticket, q *replica.Query, r *api.ReadResult) {
	if client == 0 { // another node asks, or an operator, who is told of more than this
		if q.Kind == api.WaitQuery && c.world.Options.Application != nil {
			c.checkForwarded(h, q, r)
		}
		return
	}
	w, a := c.world, &c.attempts[client-1]
	if a.strict != nil && q.Kind != api.RequestQuery {
		c.checkReadiness(h, q, r)
		return
	}
	c.checkReadAt(h, a, r, false)
	var want []byte
	if q.Kind == api.RequestQuery {
		id, _ := api.DecodeRequestID(q.Query) // the attempt's identity, or its key without a scope
		want = api.EncodeFate(nil, w.truth.Fate(id, r.Index))
	} else {
		want = codec.AppendBool(nil, w.truth.store.MustWait(r.Index, c.ops[a.op].command))
	}
	if !bytes.Equal(r.Reply, want) {
		h.fail(rightAnswer, "returns %v for the query of kind %d, ticket %d, at entry %d; the log "+
			"says %v",
			r.Reply, q.Kind, client, r.Index, want)
	}
}

// checkQueues checks that no offer is lost, by what the log says is there.
func (c *clients) checkQueues(h *server) {
	w, at := c.world, h.seen.reported
	// The counts are of class 0, of the other classes, in groups, and on the stack without items.
	var waiting, awake [4]uint64
	var reserves, awakeReserves uint64 // among those of class 0
	overtakes := false                 // a pop was woken behind a reserve that sleeps
	h.node.Queued(func(t replica.Ticket, id api.RequestID, sleeps bool) {
		of := min(c.attempts[t-1].class, 1)
		if a := &c.attempts[t-1]; a.group != "" {
			of = 2
		} else if slices.Equal(a.wait.Names, []string{workload.EmptyStack}) {
			of = 3
		} else if a.pausable {
			if reserves++; !sleeps {
				awakeReserves++
			}
		} else if of == 0 && a.slept && !sleeps && reserves > awakeReserves {
			overtakes = true
		}
		if waiting[of]++; !sleeps {
			awake[of]++
			return
		}
		if c.attempts[t-1].slept = true; id == (api.RequestID{}) {
			return
		}
		f := w.truth.Fate(id, at)
		// Its client has gone on, in the session or the slot: it is told when it tries.
		passed := f.State == api.FateForgotten && (id.Key != "" || w.truth.Open(id, at))
		// An unscoped fence of a request ID holds in all scopes, but wakes only unscoped retries.
		if f.State == api.FateFenced && c.ops[c.attempts[t-1].op].byID {
			passed = w.truth.HasUnscopedFence(id.Alias(), at)
		}
		if f.State != api.FateAbsent && !passed {
			w.fail(noOfferLost, "request %v is still blocked at n%d, although its status at entry %d is %s",
				id, h.id, at, f.State)
		}
	})
	if awake == waiting {
		return
	}
	if w.Options.Application != nil {
		c.checkSleepers(h, at)
		return
	}
	if awake[2] < waiting[2] {
		c.checkGroups(h, at)
	}
	supply := w.truth.store.Available(at, c.names[w.plan.stacks])
	w.reachIf(supply.Paused && overtakes && supply.Items > 0, markPopOvertakes)
	w.reachIf(awakeReserves < reserves && supply.Items == 0 && supply.Parked > 0, markParkedSleeps)
	if supply.Limited && !supply.Paused {
		w.reachIf(awakeReserves < reserves && supply.Items > 0 && supply.Reservable == 0, markLimitSleeps)
		w.reachIf(reserves > 0 && waiting[0] > reserves, markLimitShared)
	}
	if supply.Paused || supply.Limited { // pops and reserves do not stand in for each other
		waiting[0] -= reserves
		awake[0] -= awakeReserves
		if awakeReserves < min(supply.Reservable, reserves) {
			w.fail(noOfferLost, "%d reserves wait at n%d and only %d were woken, although at entry %d "+
				"the limit has room for %d", reserves, h.id, awakeReserves, at, supply.Reservable)
		}
	}
	for of, items := range [...]uint64{supply.Items, supply.Members} {
		if awake[of] < min(items, waiting[of]) {
			w.fail(noOfferLost, "%d requests wait at n%d and only %d were woken, although at entry %d "+
				"there are %d items",
				waiting[of], h.id, awake[of], at, items)
		}
	}
}

// checkQueued checks that each request that is waiting at a node is in the node's list of queued
// requests, on which checkQueues relies.
func (c *clients) checkQueued(h *server) {
	var queued []replica.Ticket
	h.node.Queued(func(t replica.Ticket, _ api.RequestID, _ bool) { queued = append(queued, t) })
	for i := range c.all {
		x := &c.all[i]
		if !x.waiting {
			continue
		}
		a := &c.attempts[x.ticket-1]
		waits := a.waits && a.node == h.index && a.boot == h.boot && a.taken && !a.answered
		lapsed := a.strict != nil && h.clock() >= a.takenAt+a.strict.AtMostMs
		if waits && !lapsed && !slices.Contains(queued, x.ticket) {
			h.fail(noOfferLost, "has the %v in no wait queue, and has not answered it", &c.ops[a.op])
		}
	}
}

// checkGroups checks that a new entry of a stream wakes a consumer of each group.
func (c *clients) checkGroups(h *server, at uint64) {
	var sleeping []string
	awake := map[string]uint64{}
	h.node.Queued(func(t replica.Ticket, _ api.RequestID, sleeps bool) {
		if group := c.attempts[t-1].group; !sleeps {
			awake[group]++
		} else if group != "" {
			sleeping = append(sleeping, group)
		}
	})
	for _, group := range sleeping {
		c.world.reachIf(group != sleeping[0], markGroupsBlocked)
		if entries := c.world.truth.store.Undelivered(at, group); awake[group] < entries {
			h.fail(noOfferLost, "has woken only %d consumers of group %q, although at entry %d there "+
				"are replies for %d", awake[group], group, at, entries)
		}
	}
}

// hands is told what a node is about to be handed. It returns the questions about requests among
// that, and notes of each request whether it may wait there.
func (c *clients) hands(h *server, e *host.Events) (questions []int) {
	for i := range e.Writes {
		a := &c.attempts[e.Writes[i].Ticket-1]
		a.taken, a.takenAt = true, h.clock()
	}
	for i := range e.Reads {
		t := e.Reads[i].Ticket
		a := &c.attempts[t-1]
		a.taken = true
		a.takenAt = h.clock()
		if about := c.ops[a.op].about; about != nil {
			_, a.mayWait = c.waiting(h, *about)
			questions = append(questions, int(t))
		}
	}
	return questions
}

// handed checks a node that has done what was to be done. Requests that still have no answer waited
// when the questions came. A question may be of a request that came along with it and had no name
// before.
func (c *clients) handed(h *server, questions []int) {
	for _, ticket := range questions {
		a := &c.attempts[ticket-1]
		must, may := c.waiting(h, *c.ops[a.op].about)
		a.mustWait, a.mayWait = must, may || a.mayWait
	}
	c.checkQueued(h)
	c.checkQueues(h)
}

// waiting says whether a request of that name must wait at a node, for its caller has no answer
// yet, and whether it may, for nobody knows what came of it. A directory that was set back has
// names of the true one.
func (c *clients) waiting(h *server, id api.RequestID) (must, may bool) {
	if h.record.rolledBack {
		return false, true
	}
	told, alias := h.seen.reported, id.Alias()
	for i := len(c.attempts) - 1; i >= 0 && c.attempts[i].began >= h.started; i-- {
		a := &c.attempts[i]
		names := func(id api.RequestID) bool {
			return withoutOwner(id) == a.named && id.Scope == a.identity.Scope ||
				id == a.identity.RequestID()
		}
		if a.node != h.index || a.boot != h.boot || !a.taken || !names(id) && !names(alias) {
			continue
		}
		// If the node has refused an early attempt, its request waits on without the attempt's ID.
		isVoidID := a.early.isEarly && !h.node.IsEarlyAttempt(replica.Ticket(i+1)) &&
			id != a.identity.RequestID()
		must = must || !a.answered && names(id) && !isVoidID
		// A fence of the assigned ID can precede the request, which then still waits under its key.
		status := c.world.truth.Fate(a.named, told).State
		out := status != api.FateAbsent && status != api.FateFenced
		may = may || !a.answered || a.outcome == api.Unknown && !out
	}
	return must, may
}

// checkPending checks what a node says of whether a request waits there.
func (c *clients) checkPending(h *server, a *attempt, reply []byte) {
	f, err := api.DecodeFate(reply)
	wrong := f.State == api.FatePending && !a.mayWait || f.State == api.FateAbsent && a.mustWait
	if err == nil && wrong {
		c.world.fail(rightAnswer, "n%d reports the status of request %v as %v; may be waiting there: "+
			"%v, must be: %v",
			h.id, c.ops[a.op].about, f.State, a.mayWait, a.mustWait)
	}
}
