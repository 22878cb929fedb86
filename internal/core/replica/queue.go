package replica

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
)

const (
	// never is the deadline of a request without a timeout.
	never = ^uint64(0)
	// requestOverheadBytes is the memory of a waiting write or read, in addition to its content.
	requestOverheadBytes = 128
	// requestHeaderBytes estimates the largest encoded header of a request in a batch.
	requestHeaderBytes = 24
	// maxIdleCapacity is the largest capacity, in requests, that an empty queue keeps.
	maxIdleCapacity = 1 << 14
)

// waiter is the caller that waits for the result of a write.
type waiter struct {
	ticket     Ticket
	serial     uint64
	deadline   uint64 // in monotonic ms, or never
	answered   bool   // the caller has its answer, although its request may still be in a batch
	internal   bool   // the replica has made the request itself, and needs no answer
	gotUnknown bool   // the caller's answer was an unknown outcome
	awaits     bool   // see Replica.AwaitResult
}

// resultDeadline returns when the caller of a request that was sent must have its answer.
func (w *waiter) resultDeadline() uint64 {
	if w.awaits {
		return never
	}
	return w.deadline
}

// unsentQueue holds the writes that are not in a batch yet, in order of arrival. A batch is encoded
// straight from a prefix of requests.
type unsentQueue struct {
	requests []api.Request
	waiters  []waiter // waiters[i] waits for requests[i]
}

// requestBytes returns the memory that a write counts against Config.MaxInflightBytes.
func requestBytes(r *api.Request) int {
	return requestOverheadBytes + len(r.Command) + len(r.Identity.Key) + len(r.Identity.Scope)
}

func (q *unsentQueue) len() int { return len(q.requests) }

func (q *unsentQueue) pushBack(request *api.Request, w waiter) {
	q.requests = append(q.requests, *request)
	q.waiters = append(q.waiters, w)
}

func (q *unsentQueue) pushFront(request *api.Request, w waiter) {
	q.requests = slices.Insert(q.requests, 0, *request)
	q.waiters = slices.Insert(q.waiters, 0, w)
}

// nextBatchSize returns how many of the first requests fit in a batch of maxBytes, and their total
// size. The first request always fits.
func (q *unsentQueue) nextBatchSize(maxBytes int) (count, bytes int) {
	for count < min(q.len(), api.MaxBatchRequests) {
		size := requestBytes(&q.requests[count])
		if count > 0 && bytes+size > maxBytes {
			break
		}
		count++
		bytes += size
	}
	return count, bytes
}

// remove deletes requests[from:to] and their waiters. A large queue frees its memory when it
// becomes empty.
func (q *unsentQueue) remove(from, to int) {
	q.requests = slices.Delete(q.requests, from, to)
	q.waiters = slices.Delete(q.waiters, from, to)
	if q.len() == 0 && cap(q.requests) > maxIdleCapacity {
		*q = unsentQueue{}
	}
}

// IsUnsent reports whether the write with the given serial is queued for a batch. It is not if it
// has been refused, cancelled or sent.
func (r *Replica) IsUnsent(serial uint64) bool {
	_, found := slices.BinarySearchFunc(r.origin.unsent.waiters, serial,
		func(w waiter, serial uint64) int { return cmp.Compare(w.serial, serial) })
	return found
}

// refuseUnsent removes the matching requests from the unsent queue, and refuses them with code.
func (r *Replica) refuseUnsent(code api.Code, matches func(*api.Request, *waiter) bool) {
	q := &r.origin.unsent
	remaining := 0
	for i := range q.requests {
		request := &q.requests[i]
		w := &q.waiters[i]
		if matches(request, w) {
			r.inflightBytes -= requestBytes(request)
			r.answer(w, notApplied(code))
			continue
		}
		if remaining < i {
			q.requests[remaining] = *request
			q.waiters[remaining] = *w
		}
		remaining++
	}
	q.remove(remaining, q.len())
}

// Waits reports whether the write with the given ID is at this replica and has no result yet. It
// scans all unfinished writes.
func (r *Replica) Waits(id api.RequestID) bool {
	hasID := func(q api.Request) bool {
		return q.Identity.RequestID() == id ||
			id == api.RequestID{
				Scope: q.Identity.Scope, Node: uint64(r.config.ID), Boot: r.config.Boot, Serial: q.Serial,
			}
	}
	o := &r.origin
	for i := range o.inFlight {
		if slices.ContainsFunc(mustDecodeBatch(o.inFlight[i].encoded).Requests, hasID) {
			return true
		}
	}
	// A write that a request fence has refused still counts: the fence may have been meant for
	// another request, and the host then resubmits the write.
	mayBeResubmitted := func(a Answer) bool { return a.Fenced != nil && hasID(a.Fenced.Request) }
	return slices.ContainsFunc(o.unsent.requests, hasID) ||
		slices.ContainsFunc(r.out.Answers, mayBeResubmitted)
}
