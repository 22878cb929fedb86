package replica

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
)

// never is the deadline of what waits for ever.
const never = ^uint64(0)

// requestOverheadBytes is what a waiting request or read costs beside its bytes.
const requestOverheadBytes = 128

// requestHeadBytes is about the most that a request takes in a batch beside its bytes.
const requestHeadBytes = 24

// idleCapacity is how many requests an empty queue keeps room for.
const idleCapacity = 1 << 14

// waiter is a caller.
type waiter struct {
	ticket   Ticket
	serial   uint64
	deadline uint64 // monotonic ms; never for none
	gone     bool   // answered: its request stays in the batch
	internal bool   // the replica's own request: nobody is answered
	orphan   bool   // its caller was told that the outcome is unknown
}

// call is a request that was never sent, and who waits for its answer.
type call struct {
	waiter
	request api.Request
}

func (c *call) bytes() int {
	r := &c.request
	return requestOverheadBytes + len(r.Command) + len(r.Identity.Key) + len(r.Identity.Scope)
}

// fit returns the first calls that fit one batch of limit bytes, at least one, and their size.
func fit(pending []call, limit int) ([]call, int) {
	size := 0
	for i := range pending {
		n := pending[i].bytes()
		if i > 0 && size+n > limit || i == api.MaxBatchRequests {
			return pending[:i], size
		}
		size += n
	}
	return pending, size
}

// taken returns the calls behind the first count. An empty queue keeps little memory.
func taken(pending []call, count int) []call {
	pending = slices.Delete(pending, 0, count)
	if len(pending) == 0 && cap(pending) > idleCapacity {
		return nil
	}
	return pending
}

// refuseWhere refuses requests that were never sent.
func (r *Replica) refuseWhere(code api.Code, which func(call) bool) {
	o := &r.origin
	o.pending = slices.DeleteFunc(o.pending, func(c call) bool {
		refused := which(c)
		if refused {
			r.inflightBytes -= c.bytes()
			r.answer(&c.waiter, notApplied(code))
		}
		return refused
	})
}

// Waits says whether a request waits here: its result has not come out. It takes linear time.
func (r *Replica) Waits(id api.RequestID) bool {
	is := func(q api.Request) bool {
		return q.Identity.RequestID() == id ||
			id == api.RequestID{
				Scope: q.Identity.Scope, Node: uint64(r.config.ID), Boot: r.config.Boot, Serial: q.Serial,
			}
	}
	o := &r.origin
	for i := range o.ring {
		if slices.ContainsFunc(decoded(o.ring[i].encoded).Requests, is) {
			return true
		}
	}
	return slices.ContainsFunc(o.pending, func(c call) bool { return is(c.request) }) ||
		slices.ContainsFunc(r.out.Answers, func(a Answer) bool { // its node may send it once more
			return a.Fenced != nil && is(a.Fenced.Request)
		})
}
