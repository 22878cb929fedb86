package gateway

import (
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/budget"
)

// ProtocolOptions adapts one call to a protocol such as Redis's, whose clients send pipelines, and
// send neither a timeout nor an idempotency key. HTTP and in-process calls need none of these
// options. Every field may be left at its zero value.
type ProtocolOptions struct {
	// Parts are the operations of the commands that the protocol has packed into the call. The metrics
	// count the parts in place of Call.Operation, and the caller needs the role of each part.
	Parts        []*operation.Description
	partsAtLimit []bool // true for each part given to MarkAtLimit; nil if there is no such part

	// SharedClaim is the memory reservation with which the protocol has read the request. The call
	// uses it for the reply too: with a second claim, a request could wait for memory that it holds
	// itself. Finish restores the claim's original size, unless a blocking wait has released the
	// claim.
	SharedClaim *budget.Claim
	// QueuesForMemory makes the call wait for the byte budget beyond its timeout, as long as the
	// budget's queue makes progress. Otherwise the call waits for half of its remaining time.
	QueuesForMemory bool

	// PutsBack marks a write that puts a popped item back into the store, because the item did not
	// reach its client; see node.Attempt.
	PutsBack bool
	// LateResult receives the result of a write after Do has reported an unknown outcome. It runs in
	// the node's event loop, and must not block.
	LateResult func(api.Result)

	// ClientGaveUp reports whether the client of a long request has stopped waiting for the reply.
	// Such a client may have resent the request, so the gateway makes no further attempt.
	ClientGaveUp func(waited time.Duration) bool
	// WithdrawAfter, if not 0, lets the context of Do cancel a network client's call, even a write
	// that is already on its way to the log. For a blocking write, that applies only once the write
	// has slept in the wait queue, or is older than WithdrawAfter (see api.Wait.GraceMs).
	WithdrawAfter time.Duration

	// OutageTolerance is the minimum time for which a blocked call keeps waiting at a node that has
	// lost contact with the leader.
	OutageTolerance time.Duration
	// OnSleep runs each time a blocking call cannot proceed, and goes to sleep in the wait queue. It
	// runs in the node's event loop, and must not block.
	OnSleep func()
	// OnWake runs each time a write that was blocked is about to be sent to the log. It returns the
	// code with which to refuse the write, or "" to let it proceed. It must not block.
	OnWake func() (refusal api.Code)
}

// defaultProtocolOptions is shared by all calls that set no options. It is never modified.
var defaultProtocolOptions ProtocolOptions

// SetProtocolOptions makes the call use o until Finish. o.SharedClaim must be set before this call,
// and the other fields before Do.
func (c *Call) SetProtocolOptions(o *ProtocolOptions) {
	c.protocol = o
	if o.SharedClaim != nil {
		c.bodyClaim = o.SharedClaim.Bytes()
	}
}

// MarkAtLimit records that Parts[from:to] have exceeded a limit of the state machine, so that the
// metrics do not count them as applied. A call without parts counts as one part.
func (o *ProtocolOptions) MarkAtLimit(from, to int) {
	if o.partsAtLimit == nil {
		o.partsAtLimit = make([]bool, max(1, len(o.Parts)))
	}
	for i := from; i < to; i++ {
		o.partsAtLimit[i] = true
	}
}
