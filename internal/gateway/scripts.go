package gateway

import (
	"context"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// A script may keep every node's applier busy for a tenth of a second, and its length is not known
// in advance. So it is first sent as a trial, which is enough for nearly all. If it needs more
// steps, it is refused and changes nothing. It then waits for its turn: each node has one long
// script in the log at a time, so other requests never wait behind more than a few.

const (
	// maxScriptWait is how long a script waits for its turn, or for an entry with steps left,
	// unless its timeout is longer.
	maxScriptWait = 5 * time.Second
	// A turn that took longer than shortTurn is followed by a pause of the same length, up to
	// maxTurnPause. That leaves time for other requests, and for slower nodes to catch up.
	shortTurn, maxTurnPause = 30 * time.Millisecond, 500 * time.Millisecond
)

// IsScripted reports whether the call runs or compiles a script.
func (c *Call) IsScripted() bool {
	return c.Operation.Scripted ||
		slices.ContainsFunc(c.Parts, func(part *operation.Description) bool { return part.Scripted })
}

func (c *Call) scriptWaitLeft() time.Duration {
	return max(maxScriptWait, c.timeout) - time.Since(c.arrived)
}

// restartScript gives a script that has waited a new timeout, unless its client has given up.
func (c *Call) restartScript() (refusal api.Code) {
	if c.Abandoned != nil && c.Abandoned(time.Since(c.arrived)) {
		return api.CodeLongScript
	}
	c.deadline = time.Now().Add(c.timeout)
	return ""
}

// awaitScriptTurn reports whether the call has got the turn, which it must then end.
func (c *Call) awaitScriptTurn(ctx context.Context) bool {
	c.holdReply(0)
	select {
	case c.gateway.scriptTurn <- struct{}{}:
		return true
	case <-c.cancellation(ctx).Done():
	case <-c.gateway.draining.Done():
	case <-time.After(c.scriptWaitLeft()):
	}
	return false
}

// claimScriptReply waits for memory only if the byte budget is overdrawn. The scripts that wait
// for the turn may hold all of it, so the reply of a long script may exceed it.
func (c *Call) claimScriptReply(ctx context.Context) (refusal api.Code) {
	if used, _ := c.gateway.budget.Usage(); used > c.gateway.budget.Size() {
		c.deadline = time.Now().Add(c.timeout)
		_, refusal = c.claimLargerReply(ctx, anyReply)
	}
	return refusal
}

func (g *Gateway) endScriptTurn(began time.Time) {
	if took := time.Since(began); took > shortTurn {
		time.AfterFunc(min(took, maxTurnPause), func() { <-g.scriptTurn })
	} else {
		<-g.scriptTurn
	}
}
