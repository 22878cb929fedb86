package gateway

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/budget"
	"github.com/drystone-store/drystone/internal/events"
	"github.com/drystone-store/drystone/internal/operation"
)

// Caller describes where calls come from.
type Caller struct {
	Principal Principal
	// Conn is the caller's connection; nil if it does not count against the connection budget.
	Conn *Conn
	// BasePath is the URL path under which the node's HTTP routes are mounted, for advice in errors.
	BasePath string
	// InProcess is true if a cancelled context proves that the caller has left. A network client may
	// close its half of the connection and still read the reply, so there a cancelled context ends
	// only blocking waits.
	InProcess bool
}

// Call is one request on its way through the gateway. A protocol gets it from NewCall, fills in the
// request, passes it to Do or Run, encodes the result, and calls Finish. A Call is not safe for
// concurrent use, and must not be copied after its first use.
type Call struct {
	Operation *operation.Description
	Encoded   []byte          // the command or query, in the state machine's encoding
	Options   api.ReadOptions // of a read
	// Wait is how long the call may block until its operation is ready. The timeout starts again
	// after it. The blocking operations of a service ignore it, and wait for their whole timeout.
	Wait time.Duration

	Result Result
	Err    *Error // nil if the call has succeeded so far

	gateway  *Gateway
	caller   Caller
	arrived  time.Time
	timeout  time.Duration
	deadline time.Time

	identity  api.Identity
	id        string // see ID
	submitted bool   // a write was passed to the node, so it may be in the log

	claim     budget.Claim // on the bytes of the body and the reply
	bodyClaim int64        // the body's part of claim
	pipelined bool         // even a small reply counts against the budget: see claimPipelined
}

// Result is what the node returned for a call.
type Result struct {
	Reply []byte // from the state machine
	JSON  []byte // Reply as JSON, if the operation belongs to a service

	Index   uint64 // of the entry that holds the write, or the last one that the read reflects
	Op      uint64 // likewise, counted in executed requests
	Term    uint64 // of a read
	StaleMs uint64 // of a stale read: time since the node was last up to date with a leader

	Logged   bool // the reply comes from a log entry
	Queried  bool // the reply comes from a read; a write has that if its wait has timed out
	Replayed bool // the reply is the stored one of an earlier request with the same identity
}

// The default and the maximum timeout of a call.
const (
	DefaultTimeout = 10 * time.Second
	MaxTimeout     = 60 * time.Second
)

// replySlack is the part of a timeout that is left for the reply to reach the client.
const replySlack = 50 * time.Millisecond

// NewCall returns a call that arrives now, with the default timeout.
func (g *Gateway) NewCall(from Caller) Call {
	c := Call{gateway: g, caller: from, arrived: time.Now(), claim: g.budget.Claim()}
	c.SetTimeout(DefaultTimeout)
	return c
}

// Gateway returns the gateway that the call belongs to.
func (c *Call) Gateway() *Gateway { return c.gateway }

// SetTimeout sets how long after the call's arrival the client expects the reply. It reports false,
// and changes nothing, unless the timeout is above zero and at most MaxTimeout.
func (c *Call) SetTimeout(d time.Duration) bool {
	if d <= 0 || d > MaxTimeout {
		return false
	}
	c.timeout = d - min(replySlack, d/10)
	c.deadline = c.arrived.Add(c.timeout)
	return true
}

// Timeout returns how long the node may work on the call. It is slightly less than the duration
// given to SetTimeout (by a tenth, at most 50 ms), so that the reply reaches the client in time.
func (c *Call) Timeout() time.Duration { return c.timeout }

// Deadline returns when the call must have its result.
func (c *Call) Deadline() time.Time { return c.deadline }

// Expired reports whether the deadline has passed.
func (c *Call) Expired() bool { return !time.Now().Before(c.deadline) }

func (c *Call) remainingMs() uint64 { return milliseconds(time.Until(c.deadline)) }

// Context returns a context that ends at the call's deadline, or when the caller has certainly
// left. It costs a timer, so the common path does not use it.
func (c *Call) Context(parent context.Context) (context.Context, context.CancelFunc) {
	return context.WithDeadline(c.cancellation(parent), c.deadline)
}

// cancellation returns the context that may cancel the call while it is not blocked in a wait.
func (c *Call) cancellation(ctx context.Context) context.Context {
	if c.caller.InProcess {
		return ctx
	}
	return context.Background()
}

// Submitted reports whether a write was passed to the node, and so may have taken effect.
func (c *Call) Submitted() bool { return c.submitted }

// Fail sets the call's error. Protocols use it for the errors that they detect themselves.
func (c *Call) Fail(e *Error) {
	if app := c.gateway.Application(); !e.Refused {
		e.Detail, e.Next = app.renameCommands(e.Detail), app.renameCommands(e.Next)
	}
	c.Err = e
}

// Finish releases the call's part of the byte budget. Call it when the client has the reply.
func (c *Call) Finish() { c.claim.Release() }

// Publish emits the event for a finished call of an application's operation. name is the stack, key
// or decision that the call was about, or "". Under load, events are sampled.
func (c *Call) Publish(name string) {
	hub := c.gateway.config.Events
	if hub == nil {
		return
	}
	r := events.Request{Operation: c.Operation.Name, Name: name, Index: c.Result.Index}
	logIndex := uint64(0)
	if c.submitted {
		r.Outcome, logIndex = string(Applied), r.Index
	}
	if c.Err != nil {
		r.Outcome, r.Code = string(c.Err.Outcome), string(c.Err.Code)
	}
	if hub.Answers(logIndex) {
		r.ID, r.Replayed = c.id, c.Result.Replayed
		r.Ms = float64(time.Since(c.arrived).Microseconds()) / 1000
		hub.Tell(r)
	}
}
