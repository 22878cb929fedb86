package replica

import "github.com/drystone-store/drystone/internal/core/api"

// deadline is when a caller must have its answer. 0 is no timeout.
func (r *Replica) deadline(timeoutMs uint64) uint64 {
	if timeoutMs == 0 || timeoutMs >= never-r.now {
		return never
	}
	return r.now + timeoutMs
}

// answerNow answers some callers with what is known now; which chooses them. What was never sent
// can never take effect, and is refused with code. What was sent may have taken effect, or may yet,
// and stays in the stream. It takes time linear in what waits.
func (r *Replica) answerNow(code api.Code, which func(t Ticket, deadline uint64) bool) {
	r.refuseUnsent(code, func(_ *api.Request, w *waiter) bool { return which(w.ticket, w.deadline) })
	for i := range r.origin.inFlight {
		for j := range r.origin.inFlight[i].waiters {
			w := &r.origin.inFlight[i].waiters[j]
			if !w.answered && which(w.ticket, w.resultDeadline()) {
				r.answer(w, unknown())
			}
		}
	}
	r.failReads(code, func(rd *reader) bool { return which(rd.ticket, rd.deadline) })
}

// expire answers every caller whose deadline is at or before until.
func (r *Replica) expire(until uint64) {
	if until < r.earliest {
		return
	}
	r.earliest = never
	r.answerNow(api.CodeNoLeader, func(_ Ticket, deadline uint64) bool {
		if deadline > until {
			r.earliest = min(r.earliest, deadline)
		}
		return deadline <= until
	})
}

// AwaitResult changes the write that Submit has just queued under a serial. Once the write is sent,
// its caller gets no unknown outcome at the timeout, but waits for the result or for Leave. The log
// still refuses the write after its timeout, so the caller learns for certain whether to retry.
func (r *Replica) AwaitResult(serial uint64) {
	waiters := r.origin.unsent.waiters
	if last := len(waiters) - 1; last >= 0 && waiters[last].serial == serial {
		waiters[last].awaits = true
	}
}

// Leave answers a caller who has left, or seems to have, as if its deadline had come.
func (r *Replica) Leave(t Ticket) {
	r.answerNow(api.CodeNoLeader, func(of Ticket, _ uint64) bool { return of == t })
}

// Drain refuses new requests and reads. Earlier ones are answered as ever, except reads of an index
// that may never be committed. A leader still takes what other nodes forward.
func (r *Replica) Drain() {
	r.draining = true
	committed := max(uint64(r.Status().Commit), r.reads.committed)
	r.failReads(api.CodeDraining, func(rd *reader) bool { return max(rd.need, rd.flight) > committed })
}

// Abandon answers every caller at once, because the node stops.
func (r *Replica) Abandon() {
	r.draining = true
	r.answerNow(api.CodeDraining, func(Ticket, uint64) bool { return true })
}

// Idle says whether nothing waits here: no request, no read, no answer, nothing for peers.
func (r *Replica) Idle() bool {
	// Who asks for a read index asks the next leader as well.
	peers := r.lead != nil && len(r.lead.queue) > 0
	return r.origin.unsent.len()+len(r.origin.inFlight)+r.reads.len()+r.inflightBytes == 0 && !peers &&
		!r.out.any()
}
