package storeresp

import (
	"bytes"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node/sockets"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Clients resend a command after their timeout, and after a lost connection. A write that is not
// idempotent, such as INCR, would then be applied twice. So unless the operator has set
// --resp-wait, the node keeps two rules for such a write.
//
// First, once the write may be in the log, its client gets a reply before each usual timeout, and
// never a closed connection. That reply is UNKNOWN if necessary. The write stays in the log, and
// usually takes effect when the outage ends.
//
// Second, the write does not enter the log around a usual timeout, because its reply could come too
// late. It waits outside, where a resend does no harm:
//
//	0 to 2.5 s     it may enter the log; at 2.5 s it gets UNKNOWN if it has
//	2.5 to 3.5 s   it is held back, and dropped if its client leaves
//	3.5 to 4.5 s   it may enter the log; at 4.5 s it gets UNKNOWN if it has
//	4.5 to 5.5 s   it is held back, and dropped if its client leaves
//	5.5 to 20 s    it may enter the log; at 20 s it gets UNKNOWN if it has, and otherwise a close
//
// go-redis and redis-py resend a whole pipeline. So once such a write may have been applied, the
// first rule also covers the rest of its pipeline, apart from blocking commands.
//
// A script, a transaction, a move or GETDEL may remove an item that only its reply contains, and the
// callers of a shared connection end up in one request. So such a request gets no early UNKNOWN,
// even if it has a write like INCR. It gets UNKNOWN at 20 s.

// clientTimeouts lists the default timeouts of the clients that resend, in ascending order. Older
// releases of go-redis, asynq and Redisson have 3 s. Current go-redis and redis-py have 5 s.
var clientTimeouts = [...]time.Duration{3 * time.Second, 5 * time.Second}

// timeoutMargin is the time before and after a client's timeout in which a write is held back.
const timeoutMargin = 500 * time.Millisecond

// resendRisk is a connection's state for the pipeline that it is executing.
type resendRisk struct {
	// mustReply is true if a write that is unsafe to resend may have been applied.
	mustReply bool
	// stalledFor is how long the next command may have waited behind slow commands.
	stalledFor time.Duration
}

// isUnsafeToResend reports whether the rules above apply to a command.
func (c *conn) isUnsafeToResend(cmd *redis.Command, arguments [][]byte) bool {
	return c.server.RepliesEarly && !c.inOnce && cmd.IsUnsafeToResend(arguments) &&
		!isKombuMessage(arguments[len(arguments)-1])
}

// isKombuMessage reports whether a value is a message of kombu, the transport of Celery. kombu has
// no timeout by default, but resends a message after any error reply. So UNKNOWN would cause the
// duplicate that it is meant to prevent.
func isKombuMessage(value []byte) bool {
	return bytes.HasPrefix(value, []byte(`{"body":`)) &&
		bytes.Contains(value, []byte(`"delivery_tag":`))
}

// runBeforeResend runs a call by the rules above. The connection has begun the call at began.
func (c *conn) runBeforeResend(call *gateway.Call, p policy, began time.Time) *gateway.Error {
	if p.mayLoseItems {
		return c.runUntilDeparture(call, p, began, 0)
	}
	waited := c.stalledFor
	if c.server.pauses.recent() { // the command may have waited in the kernel
		waited = max(waited, sockets.InputAge(c.socket.TCPConn))
	}
	sentAt := began.Add(-waited)
	for _, timeout := range clientTimeouts {
		left := timeout - timeoutMargin - waited
		switch {
		case c.mustReply && waited >= timeout:
			continue
		case c.mustReply:
			return c.runUntilDeparture(call, p, began, max(left, timeoutMargin/2))
		case left > retryBackoff:
			if e := c.runUntilDeparture(call, p, began, left); e == nil || !c.retries(p, e) {
				return e
			}
		}
		if !c.holdBack(sentAt.Add(timeout + timeoutMargin)) {
			return errHangUp
		}
		waited = time.Since(sentAt)
	}
	return c.runUntilDeparture(call, p, began, 0)
}

// holdBack waits until the given time. It returns false as soon as the client has left, or the node
// ends the connection.
func (c *conn) holdBack(until time.Time) bool {
	// The end of a connection arrives only behind the rest of a long pipeline.
	stop := c.socket.readAhead(func(error) {})
	defer stop()
	for !c.socket.hasEnded() && !c.socket.interrupted.Load() {
		left := time.Until(until)
		if left <= 0 {
			return true
		}
		time.Sleep(min(left, retryBackoff))
	}
	return false
}

// recordDuration records how long a call has taken. Only an unbroken series of slow calls adds up,
// so that a long pipeline in a healthy cluster is never held back.
func (r *resendRisk) recordDuration(elapsed time.Duration) {
	if elapsed > stalledClient {
		r.stalledFor += elapsed
	} else {
		r.stalledFor = 0
	}
}

// endPipeline resets the connection's resendRisk before the last replies are sent, unless more
// commands have arrived. A client may send a long pipeline in parts that end between two commands.
func (c *conn) endPipeline() {
	if c.resendRisk == (resendRisk{}) || len(c.socket.ahead) > 0 {
		return
	}
	if !sockets.HasUnreadInput(c.socket.TCPConn) {
		c.resendRisk = resendRisk{}
	}
}
