package storeresp

import (
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
)

const (
	// pipelineGap is the silence after which a refused pipeline counts as complete.
	pipelineGap = 10 * time.Millisecond
	// maxRefusalDelay is how long a client that never pauses waits for the first refusal.
	maxRefusalDelay = 250 * time.Millisecond
	// maxRefusedFor is how long a connection is refused before it is ended. A busy shared connection
	// never pauses, and a pool stays at its node, until it has to connect again.
	maxRefusedFor = time.Second
)

// refusals is a connection's state after errors that clients retry, or whose outcome is unknown.
type refusals struct {
	refusal      *gateway.Error // the reply to all commands until the input pauses; nil: there is none
	refusedAt    time.Time      // when refusal was set
	failingSince time.Time      // the first refusal since a request has succeeded; zero: there is none
	stuck        bool           // the connection ends with the refused pipeline
}

// writeError sends an error. If clients retry it, or its outcome is unknown, the commands that have
// arrived behind it are refused. In an outage it may close the connection instead.
func (c *conn) writeError(err error) {
	e, ok := err.(*gateway.Error)
	if ok && c.replyTo(c.defaultPolicy(), e) == errHangUp {
		c.omitReplies()
		return
	}
	c.server.countAuthFailure(err)
	c.out.Error(formatError(err))
	c.out.countError()
	switch {
	case !ok || !stopsPipeline(e):
	case e.Outcome == gateway.Unknown:
		c.refuseRest(errBehindUnknown)
	default:
		c.refuseRest(e)
	}
}

func notSent(cause string) *gateway.Error {
	return gateway.NewError(api.CodeOverload, "The command was not sent to the log, because "+cause)
}

// refuseRest makes e the reply to the rest of the pipeline, unless that is refused already.
func (r *refusals) refuseRest(e *gateway.Error) {
	if r.refusal != nil {
		return
	}
	if r.refusal, r.refusedAt = e, time.Now(); r.failingSince.IsZero() {
		r.failingSince = r.refusedAt
	}
	r.stuck = r.stuck || r.refusedAt.Sub(r.failingSince) > maxRefusedFor
}

// readRefused reads the rest of a refused pipeline, before the client gets the first refusal and
// may begin to retry. It reports whether more has arrived. It may close the connection, because
// each command that has been read has its reply.
func (c *conn) readRefused() bool {
	refusedFor := time.Since(c.refusedAt)
	if refusedFor > maxRefusedFor && len(c.socket.ahead) == 0 {
		c.closing = true
		return false
	}
	if refusedFor > maxRefusalDelay {
		c.out.Flush()
	}
	if c.readWithin(pipelineGap) {
		return true
	}
	if !c.in.Incomplete() {
		c.refusal = nil
		c.closing = c.stuck || c.server.Gateway.IsDraining()
	}
	return false
}
