package host

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
)

// A sleeping reserve normally makes its attempt after the push that feeds it has been applied, so a
// job waits for two commits. If this node has accepted the push, the reserve makes an early attempt
// instead: it enters the log right behind the push, in the same batch.
//
// An early attempt is a guess. The push may be a duplicate, may be refused, or may park its job. So
// the attempt holds no wake-up, and if it takes nothing, the reserve sleeps again in its old place.

// feeder is a write of this loop turn that may add items to wait queues.
type feeder struct {
	serial uint64   // the number that the replica has given to the write
	feeds  []string // the result of Write.Feeds
}

// attemptEarly starts an early attempt in each wait queue that a write of this loop turn feeds. It
// must run after all other proposals of the turn, so that it passes no request that was woken.
func (h *Host) attemptEarly() {
	c := &h.callers
	for _, f := range c.feeders {
		for _, name := range f.feeds {
			w := c.queues.nextReserve(name)
			if w != nil && h.isOnItsWay(f.serial) {
				w.early = true
				h.attempt(w)
			}
		}
	}
	c.feeders = emptied(c.feeders)
}

// isOnItsWay reports whether the write with the given serial is about to enter the log.
//
// An attempt behind a write that was refused or cancelled would need a log entry of its own. An
// attempt without a leader could wait until its client has left, and the job would then stay
// reserved until its lease expires.
func (h *Host) isOnItsWay(serial uint64) bool {
	// LeaderServes does not reflect the messages of this turn yet, but Status does.
	hasLeader := h.replica.LeaderServes() && h.replica.Status().Leader != 0
	return hasLeader && h.replica.IsUnsent(serial)
}

// nextReserve returns the request that may make an early attempt for an item in the named queue, or
// nil. That request sleeps, has api.Wait.Early, and is the first request in each of its queues.
func (qs *waitQueues) nextReserve(name string) *waiter {
	fed := qs.byKey[queueKey{name: name}]
	if fed == nil || fed.paused || fed.limited {
		return nil
	}
	w := fed.waiters[0]
	if w.step != sleeping || !w.Wait.Early {
		return nil
	}
	for _, q := range w.queues {
		if q.waiters[0] != w {
			return nil
		}
	}
	return w
}

// takeEarlyResults handles the results of early attempts in the entries that were just applied. It
// must run before the offers of those entries. A reserve that has found nothing then sleeps again
// in time for the next item, which would otherwise go to a request that arrived later.
func (h *Host) takeEarlyResults() {
	for _, a := range h.replica.TakeAnswers(h.IsEarlyAttempt) {
		h.onResult(&a)
	}
}

// IsEarlyAttempt reports whether the request with the ticket t is making an early attempt.
func (h *Host) IsEarlyAttempt(t replica.Ticket) bool {
	at, found := h.callers.find(t &^ ownRead)
	return found && h.callers.waiters[at].early
}

// isVoid reports whether the result of an early attempt must be hidden from its client. A refusal
// does not end the wait, because the stack may still be empty. The exception is a reply that is too
// large: it shows that an item is there, and the gateway retries with a higher limit.
func isVoid(r *api.Result) bool {
	return r.Outcome == api.NotApplied && r.Code != api.CodeLargeReply
}
