package storeresp

import (
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
)

// maxOverloadWait is how long a request of a blocking command is retried while the node is
// overloaded. Then its connection is closed.
const maxOverloadWait = 30 * time.Second

// executeBlocking executes the request of a blocking command, and retries it while the node is
// overloaded. The client has asked to wait anyway, and many workers would exit on an error.
func (c *conn) executeBlocking(r *commandGroup) *gateway.Error {
	began, wait := time.Now(), r.wait
	var overloadedSince time.Time
	for {
		_, e := c.execute(r)
		if e == nil || !c.isTransientOverload(e) {
			return e
		}
		if overloadedSince.IsZero() {
			overloadedSince = time.Now()
		}
		if time.Since(overloadedSince) > maxOverloadWait || c.out.send() != nil ||
			!ctxtime.Sleep(c.server.running, retryBackoff) || c.hasAbandoned(time.Since(began)) {
			return errHangUp
		}
		if wait > 0 {
			r.wait = max(wait-time.Since(began), time.Millisecond)
		}
	}
}

// isTransientOverload reports whether a healthy cluster refused a request because other requests
// were using the memory or the capacity that it needs.
func (c *conn) isTransientOverload(e *gateway.Error) bool {
	return e.Code == api.CodeOverload && e.Outcome == gateway.NotApplied && !e.AtWaitLimit &&
		!c.isOutage(e) && c.refusal == nil && !c.closing && !c.socket.interrupted.Load()
}
