package host

import (
	"slices"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/replica"
)

// Some commands of a machine may have to wait, as a pop waits for an item (statemachine.Waiter).
// Nothing waits in the log. The request joins a queue at this node and then looks, by a
// linearizable read, whether it must wait. If not, or when it is woken, it goes to the log as a try
// (api.Request.Try), which is refused if another request was faster. When it has waited as long as
// it may, a request with a key or in a session goes to the log once more, and not as a try, so that
// its answer is final. Any other is refused with CodeMustWait.

// waiter is a request that this node answers in several steps.
type waiter struct {
	Submit
	step      step
	stepEnds  uint64 // when the answer to a read is late, in ms
	try       bool   // it goes to the log as a try
	cancelled bool   // its caller has left, or seems to have

	queue      *waitQueue // nil: it does not wait for an offer
	waitsUntil uint64     // ms
	unseen     uint64     // the first index of which its last look or try saw nothing
	forOffer   bool       // an offer woke it, and no other request in its place
	settledAt  uint64     // index of the entry since which its answer is known; 0: it is not
}

// step is what a waiter does.
type step uint8

const (
	sleeping step = iota // in its queue, until it is woken
	woken                // and about to go on
	reading              // the state, to decide how to go on
	sent                 // to the log
	ended                // it has its answer
)

// id is the key of a request, or its number in a session; zero if it has neither.
func (w *waiter) id() api.RequestID { return w.Request.Identity.RequestID() }

// waiterBytes is about how much memory a waiting request takes, with its caller's connection.
const waiterBytes = 4096

// wait takes a request that may have to wait.
func (h *Host) wait(s *Submit) {
	c := &h.callers
	w := &waiter{Submit: *s, try: true, waitsUntil: h.now + min(s.Wait.AtMostMs, never/2)}
	if len(c.waiters) >= h.replica.MaxInflightBytes()/waiterBytes {
		h.refuse(w, api.CodeOverload)
		return
	}
	c.add(w)
	// It joins its queue before it looks: it sees what was there before, and is woken for what comes.
	c.queues.join(s.Wait.For, w)
	h.look(w, api.WaitQuery, w.Request.Command, func(r api.ReadResult) {
		if len(r.Reply) > 0 && r.Reply[0] == 0 {
			h.toLog(w)
			return
		}
		w.unseen = r.Index + 1
		if w.id() == (api.RequestID{}) {
			h.sleep(w)
			return
		}
		h.lookUpFate(w, func(f api.FateState) {
			if f == api.FateAbsent {
				h.sleep(w)
			} else {
				h.toLog(w) // it is a repeat, and the log has its answer
			}
		})
	})
}

// look reads something for a request, which then goes on.
func (h *Host) look(w *waiter, kind api.QueryKind, query []byte, then func(api.ReadResult)) {
	w.step, w.stepEnds = reading, h.stepEnds(w)
	h.callers.earliest = min(h.callers.earliest, w.stepEnds)
	q := Read{
		Query: query, Options: api.ReadOptions{Kind: kind, MaxReply: api.SmallReply}, Until: w.stepEnds,
	}
	h.readFor(w.Ticket, q, func(r api.ReadResult) {
		if r.Code != "" && r.Code != api.CodeLargeReply {
			h.refuse(w, r.Code)
		} else {
			then(r)
		}
	})
}

// lookUpFate reads what the log knows of a request.
func (h *Host) lookUpFate(w *waiter, then func(api.FateState)) {
	h.look(w, api.RequestQuery, api.EncodeRequestID(nil, w.id()), func(r api.ReadResult) {
		if r.Code == api.CodeLargeReply { // only a request that was applied has a reply
			then(api.FateApplied)
			return
		}
		fate, _ := api.DecodeFate(r.Reply) // which the state has just encoded
		then(fate.State)
	})
}

// stepEnds is when a step that begins now must end.
func (h *Host) stepEnds(w *waiter) uint64 {
	if w.Wait == nil {
		return max(w.Until, h.now+1)
	}
	return h.now + w.Wait.TimeoutMs
}

func (h *Host) toLog(w *waiter) {
	w.step = sent
	r := w.Request
	r.Try = r.Try || w.try
	h.toReplica(ownRead|w.Ticket, r, h.stepEnds(w))
}

// takeResult takes what became of a request in the log, if the request is a waiter or was fenced.
func (h *Host) takeResult(a *replica.Answer) {
	var w *waiter
	if at, found := h.callers.find(a.Ticket &^ ownRead); found {
		w = h.callers.waiters[at]
	} else {
		w = &waiter{Submit: Submit{Ticket: a.Ticket, Request: a.Fenced.Request, Until: a.Fenced.Until}}
		h.callers.add(w)
	}
	switch r := a.Result; {
	case r.Code == api.CodeMustWait && w.Wait != nil:
		w.unseen = r.Index // what comes behind it in the same entry it has not seen
		h.sleep(w)
	case r.Code != api.CodeFenced:
		h.answer(w, r, w.try && r.Outcome == api.Applied && !r.Replayed)
	case w.id() == (api.RequestID{}):
		// Only its number was fenced, which nobody could know. So another request was meant.
		h.toLog(w)
	default:
		h.lookUpFate(w, func(f api.FateState) {
			if f == api.FateFenced {
				h.answer(w, r, false)
			} else {
				h.toLog(w)
			}
		})
	}
}

// sleep lets a request wait on that found nothing, if it may.
func (h *Host) sleep(w *waiter) {
	h.callers.queues.sleep(w, w.unseen)
	switch {
	case w.cancelled:
		h.refuse(w, api.CodeExpired)
	case h.draining:
		h.refuse(w, api.CodeDraining)
	case w.waitsUntil <= h.now:
		h.endWait(w)
	default:
		h.callers.earliest = min(h.callers.earliest, w.waitsUntil)
	}
}

// endWait answers a request that has waited as long as it may.
func (h *Host) endWait(w *waiter) {
	if w.id() == (api.RequestID{}) {
		h.refuse(w, api.CodeMustWait)
		return
	}
	w.try = false
	h.toLog(w)
}

// resumeWoken lets those go on that were woken.
func (h *Host) resumeWoken() {
	q := &h.callers.queues
	for all := q.takeWoken(); len(all) > 0; all = q.takeWoken() {
		for _, w := range all {
			switch {
			case w.step != woken:
			case w.settledAt == 0:
				h.toLog(w)
			default:
				h.lookUpFate(w, func(f api.FateState) {
					if f == api.FateAbsent {
						// The log has forgotten the answer, and would execute the request as a new one.
						h.refuse(w, api.CodeExpired)
					} else {
						h.toLog(w) // it repeats the answer
					}
				})
			}
		}
	}
}

// endLateSteps ends what has lasted too long. It is called at each tick.
func (h *Host) endLateSteps() {
	c := &h.callers
	if h.now < c.earliest {
		return
	}
	c.earliest = never
	for _, w := range slices.Clone(c.waiters) {
		switch {
		case w.step == sleeping && w.waitsUntil <= h.now:
			h.endWait(w)
		case w.step == sleeping:
			c.earliest = min(c.earliest, w.waitsUntil)
		case w.step == reading && w.stepEnds <= h.now:
			// The replica ends a read in time, unless the applier has it already.
			h.refuse(w, api.CodeNoLeader)
		case w.step == reading:
			c.earliest = min(c.earliest, w.stepEnds)
		}
	}
}
