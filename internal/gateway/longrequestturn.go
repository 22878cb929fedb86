package gateway

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// A Redis write may keep every node's applier busy for seconds, and its running time is not known
// in advance. So it is first sent as a trial: an attempt with low limits, which are enough for
// nearly all writes. If it needs more steps, it is refused and changes nothing. It is then a long
// request, and waits for the node's long-request turn, which one request holds at a time. Each node
// thus has one long request in the log at a time, so other requests never wait behind more than a
// few.

const (
	// maxScriptWait is how long a script may wait to run: for other long requests to end, or for a log
	// entry whose limit on execution steps is not used up. If the script's timeout is longer, that
	// applies instead.
	maxScriptWait = 5 * time.Second
	// minTurnTime is how long before its deadline a command stops waiting for the long-request turn,
	// so that it still has time to execute. Half of the command's timeout applies if that is less.
	// Scripts need no such margin, because their timeout restarts after the wait.
	minTurnTime = time.Second
	// If a long request has run for longer than shortTurn, the node pauses for the same time before it
	// starts the next one. The pause is capped at maxTurnPause or a quarter of the running time,
	// whichever is longer. It leaves time for other requests, and for slower nodes to catch up.
	shortTurn, maxTurnPause = 30 * time.Millisecond, 500 * time.Millisecond
)

// longRequestTurn lets the long requests of a node run one at a time.
type longRequestTurn struct {
	running      chan struct{} // a semaphore, held by the request that has the turn
	waitingBytes atomic.Int64  // the memory reserved by the requests that wait for their turn
}

// IsScripted reports whether the call runs or compiles a script.
func (c *Call) IsScripted() bool {
	isScripted := func(op *operation.Description) bool { return op.Scripted }
	return isScripted(c.Operation) || slices.ContainsFunc(c.protocol.Parts, isScripted)
}

// foundEntryFull reports whether a Redis write was refused because the earlier requests in its log
// entry had used up the limit on execution steps, which all requests in an entry share.
func (c *Call) foundEntryFull(r *api.Result) bool {
	return r.Code == api.CodeOverload && refusedInLog(r) && (c.isRedisWrite() || c.IsScripted())
}

// turnWaitLeft returns how much longer the call may wait for the long-request turn.
func (c *Call) turnWaitLeft() time.Duration {
	if !c.IsScripted() {
		return time.Until(c.deadline) - min(minTurnTime, c.timeout/2)
	}
	return max(maxScriptWait, c.timeout) - time.Since(c.arrivedAt)
}

// restartScript prepares a call that has waited for its next attempt. It returns a refusal code if
// the client has given up. Otherwise, if the call is a script, it restarts the call's timeout.
func (c *Call) restartScript() (refusal api.Code) {
	if c.protocol.ClientGaveUp != nil && c.protocol.ClientGaveUp(time.Since(c.arrivedAt)) {
		return api.CodeLongScript
	}
	if c.IsScripted() {
		c.deadline = time.Now().Add(c.timeout)
	}
	return ""
}

// awaitLongTurn waits until no other long request of this node is running. If it returns true, the
// caller has the turn, and must call longRequestTurn.end.
func (c *Call) awaitLongTurn(ctx context.Context) bool {
	t := &c.gateway.turn
	c.holdReply(0)
	select {
	case t.running <- struct{}{}: // take a free turn even if the call has no time left to wait
		return true
	default:
	}
	t.waitingBytes.Add(c.bodyClaim)
	defer t.waitingBytes.Add(-c.bodyClaim)
	select {
	case t.running <- struct{}{}:
		return true
	case <-c.cancellation(ctx).Done():
	case <-c.gateway.draining.Done():
	case <-time.After(c.turnWaitLeft()):
	}
	return false
}

// claimLongReply delays a long request that returns values for as long as other calls overdraw the
// byte budget. It returns a refusal code if the wait fails. If the budget is not overdrawn, it
// returns at once and reserves nothing, so the reply may exceed the budget.
//
// The check ignores the memory of calls that wait for the long-request turn, because they release
// nothing until this call ends.
func (c *Call) claimLongReply(ctx context.Context) (refusal api.Code) {
	const checkEvery = 100 * time.Millisecond
	g, ctx := c.gateway, c.cancellation(ctx)
	for c.Operation.ReturnsValues {
		if used, _ := g.budget.Usage(); used-g.turn.waitingBytes.Load()-c.bodyClaim <= g.budget.Size() {
			break
		} else if c.turnWaitLeft() < 0 || ctx.Err() != nil || g.IsDraining() {
			return api.CodeOverload
		}
		briefly, cancel := context.WithTimeout(ctx, checkEvery)
		err := c.claim().Wait(briefly, c.bodyClaim+int64(c.largestReply()))
		cancel()
		if err == nil {
			break
		}
	}
	return ""
}

func (t *longRequestTurn) end(began time.Time) {
	if took := time.Since(began); took > shortTurn {
		time.AfterFunc(min(took, max(maxTurnPause, took/4)), func() { <-t.running })
	} else {
		<-t.running
	}
}
