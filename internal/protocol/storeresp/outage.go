package storeresp

import (
	"cmp"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/sentinel"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// This file decides how long a request waits in an outage, and whether it then gets an error or its
// connection is closed. Clients resend a command after their own timeout, so a write must get
// UNKNOWN before that. But the workers of Celery and RQ exit on an error, while they survive a
// closed connection. The first three rows apply with --resp-wait 0, and the last one only if the
// flag is not set.
//
//	request                  waits for     if it was not applied   if its outcome is unknown
//	pops, with reads or not  10 s          close                   close
//	other blocking commands  2.5 s         close                   UNKNOWN
//	all others               2.5 s         an error                UNKNOWN
//	all, with --resp-wait    that long     close                   close
//	but ONCE                 that long     as in the rows above    UNKNOWN
//	but INCR, LPUSH, ...     that long     close                   UNKNOWN, early (resend.go)
//
// A node that is stopping closes the connection instead of sending a refusal (stop.go). Whenever a
// pop outside MULTI and ONCE gets no reply, the node waits for the pop's outcome, and puts the
// popped items back (returns.go).

const (
	// requestTimeout is shorter than the timeouts after which clients resend a command, the shortest
	// of which is 3 s.
	requestTimeout = 2500 * time.Millisecond
	popTimeout     = 10 * time.Second
	// electionWait is how long SENTINEL waits for a master. Some clients time out after a second.
	electionWait = 900 * time.Millisecond
	// retryBackoff is the delay before a refused request is retried. It is also the first backoff of a
	// refused return, and the interval at which departure checks whether a client has left.
	retryBackoff = 100 * time.Millisecond

	// cutOffMs is how long a node may stay out of date, beyond api.Status.SilentMs, before it counts
	// as cut off from the majority; see isCutOff. A node that is cut off closes the connections of its
	// subscribers, as it does for blocked commands.
	cutOffMs    = 3000
	cutOffEvery = 250 * time.Millisecond
)

// policy describes how a request is handled in an outage.
type policy struct {
	timeout    time.Duration
	waits      bool // the request is retried until its timeout, and then its connection is closed
	blocks     bool
	putsBack   bool // the request has pops, whose items are put back if the client gets no reply
	takesItems bool // the request gives items to the client, by a pop or a move

	unsafeToResend bool // the request has a plain write that is not idempotent; see resend.go
	mayLoseItems   bool // the request may remove items that the node cannot put back
}

// errHangUp means that the client gets no reply: writeError closes the connection instead.
var errHangUp = gateway.NewError(api.CodeDraining, "The connection is closed without a reply.")

// errBehindUnknown refuses the commands of a pipeline that follow a command with an unknown
// outcome.
var errBehindUnknown = notSent("the outcome of an earlier command in its pipeline is unknown.")

// defaultPolicy returns the outage policy for a command that neither pops nor blocks.
func (c *conn) defaultPolicy() policy {
	wait := c.server.Wait
	return policy{timeout: cmp.Or(wait, requestTimeout), waits: wait > 0 && !c.inOnce}
}

func (c *conn) policyOf(r *commandGroup) policy {
	p := c.defaultPolicy()
	if p.blocks = r.wait > 0; r.atomic {
		p.mayLoseItems = r.hasWrite()
		return p
	}
	first, end := r.stepRange()
	for _, s := range r.steps[first:end] {
		pops := redis.IsPop(s.operation)
		p.putsBack = p.putsBack || pops && r.key == ""
		p.takesItems = p.takesItems || pops || s.operation.Waits && !s.operation.Read
		p.unsafeToResend = p.unsafeToResend || s.unsafeToResend
		p.mayLoseItems = p.mayLoseItems || redis.MayLoseItems(s.operation)
	}
	// After a close, a client resends its whole pipeline. So look for other writes in the whole batch,
	// and not only in this request.
	isOtherWrite := func(s step) bool { return !s.operation.Read && !redis.IsPop(s.operation) }
	if p.putsBack && !p.waits && !slices.ContainsFunc(r.steps, isOtherWrite) {
		p.timeout, p.waits = popTimeout, true
	}
	return p
}

// retries reports whether a refused request is tried again, if it has time left.
func (c *conn) retries(p policy, e *gateway.Error) bool {
	mustMove := e.Code == api.CodeDraining || e.Code == api.CodeQuarantined ||
		p.blocks && e.Code == api.CodeNoLeader || c.socket.interrupted.Load()
	return p.waits && !mustMove && e.Outcome == gateway.NotApplied && c.isOutage(e)
}

// replyTo returns the error to send to the client for the failure e, or errHangUp if the policy p
// closes the connection instead.
func (c *conn) replyTo(p policy, e *gateway.Error) *gateway.Error {
	switch {
	case c.socket.killed.Load():
		return errHangUp
	case c.mustReply && !p.blocks:
	case e == errBehindUnknown && (c.server.Wait == 0 || c.mustReply) && p.blocks:
		// Send an error instead of closing. After a close, the client would resend the whole pipeline,
		// including the earlier command that may have been applied.
		return unknownInPipeline("An earlier command in this pipeline has an unknown outcome.")
	case e == errBehindUnknown && c.server.Wait == 0, !c.isOutage(e):
	case p.waits, e.Outcome != gateway.Unknown && (p.blocks || e.Code == api.CodeDraining):
		return errHangUp
	}
	return e
}

// isOutage reports whether an error is caused by an outage, a stop or a long-running request, and
// not by a limit of a healthy node. With --resp-wait, an overload counts as an outage too, because
// the requests that pile up behind a long-running request can overload the node. The limit on
// blocked requests does not, because their retries would hold the connections that it keeps free.
func (c *conn) isOutage(e *gateway.Error) bool {
	switch e.Code {
	case api.CodeOverload:
		status, _ := c.server.Gateway.LocalStatus()
		scripted := c.call != nil && c.call.Operation != nil && c.call.IsScripted()
		return e == errBehindUnknown || e == errManyReturns || scripted ||
			status.StaleMs > status.SilentMs ||
			c.defaultPolicy().waits && e != c.refusal && !e.AtWaitLimit
	case api.CodeNoLeader, api.CodeOutcomeUnknown, api.CodeDraining, api.CodeQuarantined,
		api.CodeExpired, gateway.CodeBehind:
		return true
	}
	return false
}

// isCutOff reports whether the node has been out of date for so long that its clients should move.
func (s *Server) isCutOff() bool {
	status, _ := s.Gateway.LocalStatus()
	return status.StaleMs > max(status.SilentMs+cutOffMs, uint64(s.Wait.Milliseconds())) ||
		status.Health == api.HealthQuarantined
}

// watchForOutages checks every cutOffEvery whether the node is cut off, until done is closed. If
// so, it ends all subscribers: such a node receives no messages, and its subscribers could not
// distinguish that from a quiet channel. The same loop drives the pause detection and the
// statistics.
func (s *Server) watchForOutages(done <-chan struct{}) {
	for again := time.Tick(cutOffEvery); ; {
		s.pauses.tick()
		s.stats.Sample()
		s.refused.EndSeries(time.Now())
		select {
		case <-done:
			return
		case <-again:
		}
		if s.hub.HasSubscribers() && s.isCutOff() {
			s.hub.EndAll(errCutOff)
		}
		// With --resp-wait, close idle connections early. If they stayed open, a client would wait s.Wait
		// on each connection of its pool in turn.
		if s.Wait > 0 {
			s.failOver()
		}
	}
}

// failOver reports whether the node is cut off, and has clients that should move. If so, it also
// closes the idle connections that were opened before the outage, as Sentinel does at a failover. A
// client looks for another node only when its pool is empty, so it would otherwise wait for a
// refusal on each pooled connection.
func (s *Server) failOver() bool {
	if !s.movesClients() || !s.isCutOff() {
		return false
	}
	now, last := time.Now().UnixNano(), s.failedOverAt.Load()
	if now-last > int64(cutOffEvery) && s.failedOverAt.CompareAndSwap(last, now) {
		for _, c := range s.connections() {
			if c.socket.IsIdle() && time.Since(c.began) > cutOffMs*time.Millisecond &&
				!c.askedSentinel.Load() && c.shown.Load().channels == 0 {
				c.socket.interrupt()
			}
		}
	}
	return true
}

// movesClients reports whether the node closes idle connections once it is cut off.
//
// With --resp-wait, every client expects a close, however it has found the node. But a node that
// has never reached a leader counts as cut off from its start, and its clients should wait.
//
// With --resp-wait 0, a client with a fixed address expects a refusal. The node cannot tell which
// clients use Sentinel, because they may have asked another node for the master. So it closes
// connections only if it has been the master, and some client has asked it for the master.
func (s *Server) movesClients() bool {
	if s.Wait == 0 {
		return s.sentinel.WasMaster() && s.wasAsked.Load()
	}
	status, _ := s.Gateway.LocalStatus()
	return s.sentinel.WasMaster() || status.StaleMs != api.NeverHeardMs
}

// awaitMaster waits for the end of an election. In a longer outage it returns at once, so that the
// client asks the next sentinel.
func (c *conn) awaitMaster() {
	s, outageAfter := c.server, cutOffMs*time.Millisecond
	// With --resp-wait, treat a missing master as a longer outage sooner. The sentinel can then answer
	// with the last master, and clients wait only briefly for a sentinel.
	if s.Wait > 0 {
		outageAfter = electionWait
	}
	for end := time.Now().Add(electionWait); time.Now().Before(end) && !c.socket.interrupted.Load(); {
		master, missingFor := s.sentinel.Refresh()
		if master != nil || missingFor > outageAfter || c.out.send() != nil ||
			!ctxtime.Sleep(s.running, sentinel.PollEvery) {
			return
		}
	}
}
