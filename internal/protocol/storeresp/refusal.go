package storeresp

import (
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
)

const (
	// pipelineGap is the silence after which a refused pipeline counts as complete.
	pipelineGap = 10 * time.Millisecond
	// maxRefusalDelay is how long the node holds back the first refusal while the client keeps sending
	// commands without a gap.
	maxRefusalDelay = 250 * time.Millisecond
	// maxRefusedFor is how long a connection's commands are refused before the connection is closed.
	// There are two reasons to close it. Refusals end only at a pause in the input, which a busy
	// shared connection may never have. And a client moves to another node only when it has to
	// reconnect.
	maxRefusedFor = time.Second
)

// refusals is a connection's state after errors that clients retry, or whose outcome is unknown.
type refusals struct {
	refusal      *gateway.Error // the reply to all commands until the input pauses; nil: there is none
	refusedAt    time.Time      // when refusal was set
	failingSince time.Time      // the time of the first refusal since the last success, or zero
	stuck        bool           // close the connection at the end of the refused pipeline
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

// readRefused reads more of a pipeline that is being refused, and reports whether input has
// arrived. The replies are held back meanwhile, so that the client's retries are not mistaken for a
// part of that pipeline. readRefused may mark the connection for closing, which is safe because
// every command that has been read has a reply.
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
