package web

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/store"
)

// A request claims the bytes of its body and of its reply from the node's budget before they are
// allocated. Small ones are free, so ordinary requests never wait behind large ones.
//
// The length of a reply is not known in advance. So a request first allows a small reply only. If
// that is refused, which changes nothing, the request claims room for one value and is sent again,
// and then for the largest reply that there can be.

// DefaultBudgetBytes is the default of --max-inflight-bytes.
const DefaultBudgetBytes = 64 << 20

const (
	freeBodyBytes = 32 << 10
	bodyCopies    = 3       // in memory at once: as it was sent, as a command, and in a batch
	anyReply      = 1 << 30 // a MaxReply that no reply passes
)

// codeMemoryLow is no_space for lack of memory. It never leaves this package.
const codeMemoryLow api.Code = "memory_low"

func claimOfBody(size int64) int64 {
	if size <= freeBodyBytes {
		return 0
	}
	return bodyCopies * size
}

// claimBody claims a buffer of size bytes for a body that may grow to whole bytes. While the budget
// has much room, only the buffer is claimed, so a slow upload holds little. Otherwise the request
// waits for all that it can need, or partial uploads could fill the budget and never finish.
func (x *Exchange) claimBody(size, whole int64) (refusal api.Code) {
	switch {
	case size <= freeBodyBytes:
		return ""
	case !x.claim.Try(claimOfBody(size)):
		refusal = x.waitForBudget(claimOfBody(whole))
	}
	if refusal == "" && x.memoryLow() {
		return codeMemoryLow
	}
	return refusal
}

func (x *Exchange) memoryLow() bool {
	return x.api.config.MemoryLow != nil && x.api.config.MemoryLow()
}

func (x *Exchange) failMemoryLow() {
	p := newProblem(api.CodeNoSpace, "The node's data take half of its memory, so it refuses "+
		"requests of more than 32 KiB. Smaller requests, reads, pops and deletes go on.")
	p.next = "Pop or delete what is not needed, or give the nodes more memory. Then retry."
	x.fail(p)
}

// waitForBudget grows the claim to total bytes. It waits for half of the time that is left, so that
// a request which gets its turn can still finish.
func (x *Exchange) waitForBudget(total int64) (refusal api.Code) {
	deadline, _ := x.ctx.Deadline()
	ctx, cancel := context.WithTimeout(x.ctx, time.Until(deadline)/2)
	defer cancel()
	defer context.AfterFunc(x.api.draining, cancel)()
	switch {
	case x.claim.Wait(ctx, total) == nil:
		return ""
	case x.api.drains():
		return api.CodeDraining
	}
	return api.CodeOverload
}

// claimLarger claims the next larger size of a reply after limit, and returns its limit.
func (x *Exchange) claimLarger(limit uint64) (larger uint64, refusal api.Code) {
	oneValue := min(x.maxValueBytes(), api.MaxRequestBytes) + api.SmallReply
	larger, bytes := oneValue, oneValue
	if limit >= oneValue {
		larger, bytes = anyReply, max(oneValue, store.MaxReplyBytes)
	}
	x.holdReply(0) // a request that waits holds no more than it must
	return larger, x.waitForBudget(x.bodyClaim + int64(bytes))
}

// holdReply makes the claim fit a reply that has arrived. It is held until the client has read it.
func (x *Exchange) holdReply(bytes int) {
	if bytes <= api.SmallReply {
		bytes = 0
	}
	x.claim.Set(x.bodyClaim + int64(bytes))
}

// queryWithinBudget answers a read, with the bytes of its reply claimed.
func (x *Exchange) queryWithinBudget(q []byte, o api.ReadOptions) api.ReadResult {
	for o.MaxReply = api.SmallReply; ; {
		res := x.api.service.Query(x.ctx, q, o)
		if res.Code != api.CodeLargeReply || o.MaxReply == anyReply {
			x.holdReply(len(res.Reply))
			return res
		}
		if o.MaxReply, res.Code = x.claimLarger(o.MaxReply); res.Code != "" {
			return res
		}
	}
}

// doWithinBudget carries a request to the log, again with a higher MaxReply if that is needed.
func (x *Exchange) doWithinBudget(r api.Request) (api.Result, string) {
	x.submitted = true
	res, id := x.api.service.Do(x.ctx, r)
	if res.Code != api.CodeLargeReply || r.MaxReply == anyReply {
		return res, id
	}
	return x.doLarger(r)
}

// doLarger is doWithinBudget for a request that was just refused with CodeLargeReply.
func (x *Exchange) doLarger(r api.Request) (api.Result, string) {
	var refusal api.Code
	if r.MaxReply, refusal = x.claimLarger(r.MaxReply); refusal != "" {
		return api.Result{Outcome: api.NotApplied, Code: refusal}, ""
	}
	return x.doWithinBudget(r)
}

// replySize predicts the length of the next reply of a service's write, which cannot be refused for
// its length once it has run. The prediction is the longest of the last replies, and fades by an
// eighth with each shorter one.
type replySize struct{ bytes atomic.Int64 }

func (s *replySize) observe(res api.Result) {
	n, likely := int64(len(res.Reply)), s.bytes.Load()
	if res.Outcome == api.Applied && max(n, likely) > api.SmallReply {
		s.bytes.Store(max(n, likely-likely/8))
	}
}

// doCall carries a write of a service to the log, with the bytes of its likely reply claimed.
func (x *Exchange) doCall(c *call, r api.Request) (api.Result, string) {
	likely := c.replies.bytes.Load()
	if likely > api.SmallReply {
		if refusal := x.waitForBudget(x.bodyClaim + 2*likely); refusal != "" { // it is copied to JSON
			return api.Result{Outcome: api.NotApplied, Code: refusal}, ""
		}
	}
	res, id := x.doWithinBudget(r)
	c.replies.observe(res)
	return res, id
}
