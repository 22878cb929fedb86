package host

import (
	"slices"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/replica"
)

// waiter is a write or a read that the host answers in several steps: one that may block
// (api.Wait), or a write that is proposed again because its serial number was fenced. The package
// documentation describes the steps.
type waiter struct {
	Submit       // of a read, only Ticket and Wait are set
	read   *Read // nil for a write

	step      step
	stepEnds  uint64 // ms; when the current query times out
	waitEnds  uint64 // ms; when api.Wait.AtMostMs has passed
	try       bool   // the next attempt is refused if the write is not ready (api.Request.Try)
	slept     bool   // it was found not ready at least once
	cancelled bool   // its client has disconnected, or seems to have

	queues     []*waitQueue
	wokenBy    *waitQueue // the queue on whose behalf it is awake, or nil
	unseen     uint64     // the first index that its last attempt, or first check, did not cover
	resolvedAt uint64     // index of the entry that decided its outcome; 0: none has
}

// step is what a waiter is doing.
type step uint8

const (
	sleeping step = iota // in its queues, until an entry wakes it
	woken                // in waitQueues.woken, until resumeWoken
	querying             // waiting for a read of the state
	proposed             // waiting for an attempt to be applied
	lapsed               // out of its queues, until its timeout (api.Wait.Strict)
	answered
)

// waiterBytes is about how much memory a blocked request takes, with its client's connection.
const waiterBytes = 4096

// id returns the request's idempotency key or its place in a session, or zero if it has neither.
func (w *waiter) id() api.RequestID { return w.Request.Identity.RequestID() }

func (w *waiter) hasID() bool { return w.id() != api.RequestID{} }

func (w *waiter) strict() bool { return w.Wait != nil && w.Wait.Strict }

// tooLate reports whether w may start no further attempt.
func (w *waiter) tooLate(now uint64) bool { return w.strict() && w.waitEnds <= now }

// command returns the command of a write, or the query of a read.
func (w *waiter) command() []byte {
	if w.read != nil {
		return w.read.Query
	}
	return w.Request.Command
}

// wait starts a request that may block. The request joins its queues before it first reads the
// state, so that it sees all earlier entries and is woken by all later ones.
func (h *Host) wait(w *waiter) {
	c := &h.callers
	if len(c.waiters) >= h.replica.MaxInflightBytes()/waiterBytes {
		h.refuse(w, api.CodeOverload)
		return
	}
	w.try, w.waitEnds = true, h.now+min(w.Wait.AtMostMs, never/2)
	w.Until = h.now + min(w.Wait.TimeoutMs, never/2)
	c.add(w)
	c.queues.join(w, w.Wait.Names)
	switch {
	case w.read != nil:
		h.tryRead(w)
	case len(w.Wait.Names) > 0:
		h.checkFirst(w, api.Linearizable)
	case !w.hasID():
		h.checkFirst(w, api.Stale) // if this node lags, the entries that it catches up on wake w
	default:
		h.watchState(w)
		h.propose(w) // if it is a duplicate, the log has its answer, ready or not
	}
}

// checkFirst runs the first readiness check of a write. A write that is not ready still goes to the
// log if it is a duplicate, to get the answer of the original.
func (h *Host) checkFirst(w *waiter, c api.Consistency) {
	h.check(w, c, func(ready bool, index uint64) {
		switch {
		case ready:
			h.attempt(w)
		case !w.hasID():
			h.block(w, index+1)
		default:
			h.lookUpFate(w, func(f api.FateState) {
				if f == api.FateAbsent {
					h.block(w, index+1)
				} else {
					h.propose(w)
				}
			})
		}
	})
}

// watchState makes sure that applied entries report the requests that they resolve, which they do
// from the first readiness check on (statemachine.EntryDone.Settled).
func (h *Host) watchState(w *waiter) {
	if h.callers.watching {
		return
	}
	o := api.ReadOptions{Kind: api.WaitQuery, Consistency: api.Stale}
	h.readOwn(Read{Query: w.command(), Options: o, Until: w.Until}, func(r api.ReadResult) {
		h.callers.watching = h.callers.watching || r.Code == ""
	})
}

// checkForQueue checks this node's state for all requests with w's command. Writes are served one
// by one, because each may take what the next needs. Reads take nothing, and all go ahead.
func (h *Host) checkForQueue(w *waiter) {
	h.check(w, api.Stale, func(ready bool, index uint64) {
		if !ready {
			h.sleep(w, index)
			return
		}
		if w.read != nil {
			h.callers.queues.wakeAll(w.dropWakeUp())
		}
		h.attempt(w)
	})
}

// check runs a readiness check, and passes then the result and the index at which it holds.
func (h *Host) check(w *waiter, c api.Consistency, then func(ready bool, index uint64)) {
	o := api.ReadOptions{Kind: api.WaitQuery, Consistency: c}
	h.query(w, w.command(), o, func(r api.ReadResult) { then(api.Ready(r.Reply), r.Index) })
}

// lookUpFate looks up w's idempotency key or sequence number in the deduplication table.
func (h *Host) lookUpFate(w *waiter, then func(api.FateState)) {
	o := api.ReadOptions{Kind: api.RequestQuery, MaxReply: api.SmallReply}
	h.query(w, api.EncodeRequestID(nil, w.id()), o, func(r api.ReadResult) {
		if r.Code == api.CodeLargeReply { // only an applied request has a reply
			then(api.FateApplied)
			return
		}
		fate, _ := api.DecodeFate(r.Reply) // this node's state has just encoded it
		then(fate.State)
	})
}

// query reads the state on behalf of w and passes then the result. If the node cannot serve the
// read, w is refused instead.
func (h *Host) query(w *waiter, query []byte, o api.ReadOptions, then func(api.ReadResult)) {
	w.step, w.stepEnds = querying, h.stepDeadline(w)
	h.callers.earliest = min(h.callers.earliest, w.stepEnds)
	q := Read{Ticket: ownRead | w.Ticket, Query: query, Options: o, Until: w.stepEnds}
	h.callers.reads[q.Ticket] = func(r api.ReadResult) {
		switch r.Code {
		case "", api.CodeLargeReply, api.CodeMustWait:
			then(r)
		default:
			h.failQuery(w, r.Code)
		}
	}
	if w.read != nil && o.Kind != api.TryQuery && h.readsAtLeader(o) {
		h.readAtLeader(q)
	} else {
		h.readHere(&q)
	}
}

// failQuery refuses w because one of its queries has failed with code.
func (h *Host) failQuery(w *waiter, code api.Code) {
	if code == api.CodeNoLeader && w.strict() { // its whole time is up
		code = api.CodeMustWait
	}
	h.refuse(w, code)
}

// stepDeadline returns when a step of w that starts now times out.
func (h *Host) stepDeadline(w *waiter) uint64 {
	if w.Wait == nil || w.Wait.Strict {
		return max(w.Until, h.now+1)
	}
	return h.now + w.Wait.TimeoutMs
}

// attempt runs a request that was found ready or was woken, unless it is too late for that.
func (h *Host) attempt(w *waiter) {
	switch {
	case w.tooLate(h.now):
		h.endWait(w)
	case w.read != nil:
		h.tryRead(w)
	case w.slept && w.Wait.Admit != nil:
		h.admit(w, nil)
	default:
		h.propose(w)
	}
}

// admit proposes w if api.Wait.Admit allows it. reply is nil, or answers Admit's query.
func (h *Host) admit(w *waiter, reply []byte) {
	var query []byte
	code := w.Wait.Admit(func(q []byte) []byte {
		query = q
		return reply
	})
	switch {
	case query != nil && reply == nil:
		h.query(w, query, api.ReadOptions{}, func(r api.ReadResult) {
			h.admit(w, append([]byte{}, r.Reply...)) // not nil, even if it is empty
		})
	case code != "":
		h.refuse(w, code)
	case w.tooLate(h.now):
		h.endWait(w)
	default:
		h.propose(w)
	}
}

// tryRead answers a read if it is ready, and blocks it otherwise.
func (h *Host) tryRead(w *waiter) {
	o := w.read.Options
	finish := func(r api.ReadResult) {
		if r.Code == api.CodeMustWait {
			h.block(w, r.Index+1)
		} else {
			h.answerRead(w, r)
		}
	}
	if !h.readsAtLeader(o) {
		o.Kind = api.TryQuery
		h.query(w, w.read.Query, o, finish)
		return
	}
	// Peers do not know TryQuery, so the leader checks and reads in two steps.
	o.Kind = api.WaitQuery
	h.query(w, w.read.Query, o, func(r api.ReadResult) {
		if api.Ready(r.Reply) {
			h.query(w, w.read.Query, w.read.Options, finish)
		} else {
			h.block(w, r.Index+1)
		}
	})
}

// propose sends an attempt of a write to the log. onResult continues with its result.
func (h *Host) propose(w *waiter) {
	w.step = proposed
	r := w.Request
	r.Try = r.Try || w.try
	h.toReplica(ownRead|w.Ticket, r, h.stepDeadline(w))
}

// onResult handles the result of a waiter's attempt, or of any write that was fenced.
func (h *Host) onResult(a *replica.Answer) {
	var w *waiter
	if at, found := h.callers.find(a.Ticket &^ ownRead); found {
		w = h.callers.waiters[at]
	} else {
		w = &waiter{Submit: Submit{Ticket: a.Ticket, Request: a.Fenced.Request, Until: a.Fenced.Until}}
		h.callers.add(w)
	}
	switch r := a.Result; {
	case r.Code == api.CodeMustWait && w.Wait != nil:
		h.block(w, r.Index) // it has not seen the later requests of the same entry
	case r.Code != api.CodeFenced:
		h.answer(w, r, w.try && r.Outcome == api.Applied && !r.Replayed)
	case !w.hasID():
		// No client knew this serial number yet, so the fence was meant for another request.
		h.propose(w)
	default:
		h.lookUpFate(w, func(f api.FateState) {
			if f == api.FateFenced {
				h.answer(w, r, false)
			} else {
				h.propose(w)
			}
		})
	}
}

// block puts w to sleep after its own check or attempt, which covered the entries before unseen.
func (h *Host) block(w *waiter, unseen uint64) {
	w.unseen, w.slept = unseen, true
	h.sleep(w, unseen-1)
}

// sleep lets w, which was not ready at index, wait on in its queues, or ends it if it may not.
func (h *Host) sleep(w *waiter, index uint64) {
	h.callers.queues.sleep(w, index)
	switch {
	case w.cancelled:
		h.refuse(w, api.CodeExpired)
	case h.draining:
		h.refuse(w, api.CodeDraining)
	case w.waitEnds <= h.now:
		h.endWait(w)
	default:
		h.callers.earliest = min(h.callers.earliest, w.waitEnds)
	}
}

// endWait ends a request that has waited for api.Wait.AtMostMs.
func (h *Host) endWait(w *waiter) {
	switch {
	case w.strict() && h.now < w.Until && !h.draining:
		// An early answer would only make the client retry, with too little time for an attempt.
		w.step, w.stepEnds = lapsed, w.Until
		h.callers.queues.leave(w, false)
		h.callers.earliest = min(h.callers.earliest, w.stepEnds)
	case w.strict() || !w.hasID():
		h.refuse(w, api.CodeMustWait)
	default:
		w.try = false
		h.attempt(w)
	}
}

// resumeWoken starts the next step of every woken request.
func (h *Host) resumeWoken() {
	qs := &h.callers.queues
	for all := qs.takeWoken(); len(all) > 0; all = qs.takeWoken() {
		for _, w := range all {
			switch {
			case w.step != woken:
			case w.resolvedAt != 0:
				h.fetchOutcome(w)
			case w.wokenBy != nil && w.wokenBy.isCommand:
				h.checkForQueue(w)
			default:
				h.attempt(w)
			}
		}
	}
}

// fetchOutcome proposes a write whose outcome is already decided, so that the log replays it.
func (h *Host) fetchOutcome(w *waiter) {
	h.lookUpFate(w, func(f api.FateState) {
		if f == api.FateAbsent {
			// The deduplication table has dropped the outcome: the log would execute the write again.
			h.refuse(w, api.CodeExpired)
		} else {
			h.attempt(w)
		}
	})
}

// expireWaiters ends the waits and queries whose time is up. It runs at each tick.
func (h *Host) expireWaiters() {
	c := &h.callers
	if h.now < c.earliest {
		return
	}
	c.earliest = never
	for _, w := range slices.Clone(c.waiters) {
		switch {
		case w.step == sleeping && w.waitEnds <= h.now:
			h.endWait(w)
		case w.step == sleeping:
			c.earliest = min(c.earliest, w.waitEnds)
		case w.step != querying && w.step != lapsed:
		case w.stepEnds <= h.now:
			// The replica times a read out itself, but not once the applier has it.
			h.failQuery(w, api.CodeNoLeader)
		default:
			c.earliest = min(c.earliest, w.stepEnds)
		}
	}
}
