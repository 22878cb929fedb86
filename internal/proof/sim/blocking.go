package sim

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
)

// This file has the blocking writes and reads of an Application. They wait like a service's
// requests: with api.Wait.Strict set, and without names to wait for.

// strictWait is the property that a request with api.Wait.Strict runs only when it is ready, and
// that no attempt starts too late.
const strictWait = "Strict Wait"

// blocks decides at random whether an application's operation blocks until it is ready. In the
// liveness phase only one in eight does, because the cluster must then complete operations at a
// minimum rate.
func (c *clients) blocks(op *operation) bool {
	a := c.world.Options.Application
	if a.Waits == nil || op.about != nil || op.kind != api.MachineCommand || !a.Waits(op.command) {
		return false
	}
	return !c.world.healing || c.random.below(8) == 0
}

// waitStrictly returns random wait options for an attempt of an application's operation. It may
// also schedule its client to hang up.
func (c *clients) waitStrictly(ticket replica.Ticket, a *attempt) *api.Wait {
	w, r := c.world, &c.random
	w.truth.watch(c.ops[a.op].command)
	a.waits, a.timeoutMs = true, min(a.timeoutMs, pick(r, uint64(100), 600, 2000))
	if w.healing {
		a.timeoutMs = 200
	}
	a.strict = &api.Wait{
		AtMostMs: a.timeoutMs, TimeoutMs: a.timeoutMs, Strict: true, AbortOnCancel: r.below(2) == 0,
	}
	if !c.ops[a.op].read {
		a.strict.AtMostMs -= min(200, a.timeoutMs/3)
		a.strict.Admit = c.drawAdmit()
	}
	if r.below(4) == 0 {
		unnoticed := r.below(2) == 0
		w.always(r.between(0, int64(a.timeoutMs)*ms), func() { c.onHangUp(uint64(ticket), unnoticed) })
	}
	c.crowded = w.hosts[a.node]
	return a.strict
}

// drawAdmit returns a random function for api.Wait.Admit. Like a version gate, that function may
// run a query, and may refuse the write.
func (c *clients) drawAdmit() func(ask func([]byte) []byte) api.Code {
	r := &c.random
	var query []byte
	if r.below(2) == 0 {
		query = c.world.Options.Application.Draw(r.below, true)
	}
	code := api.Code("")
	if r.below(8) == 0 {
		code = api.CodeNeedsUpgrade
	}
	return func(ask func([]byte) []byte) api.Code {
		if query != nil {
			ask(query)
		}
		return code
	}
}

// checkStrictStart fails the run if a node proposes a request with api.Wait.Strict again after
// api.Wait.AtMostMs has passed. That is allowed only if the previous proposal was fenced. It must
// be called before the new proposal's ID is recorded in a.named.
func (c *clients) checkStrictStart(h *server, a *attempt) {
	if a.strict == nil || a.named == (api.RequestID{}) || h.clock() < a.takenAt+a.strict.AtMostMs {
		return
	}
	if last := c.world.truth.Result(a.named); last == nil || last.Code != api.CodeFenced {
		h.fail(strictWait, "proposes the %v after %d ms; no attempt may start after %d ms",
			&c.ops[a.op], h.clock()-a.takenAt, a.strict.AtMostMs)
	}
}

// checkReadiness checks the result of a readiness check or of a blocking read against the log.
func (c *clients) checkReadiness(h *server, q *replica.Query, r *api.ReadResult) {
	t := &c.world.truth
	if q.Kind == api.MachineQuery {
		return
	}
	want, known := t.readyAt(q.Query, r.Index)
	ready := q.Kind == api.WaitQuery && api.Ready(r.Reply) || q.Kind == api.TryQuery && r.Code == ""
	switch {
	case known && ready != want:
		h.fail(rightAnswer, "finds %q ready at entry %d: %v; in the log: %v", q.Query, r.Index, ready,
			want)
	// The model can check only the reply of a blocking read that was ready at the newest index.
	case !ready || q.Kind != api.TryQuery || r.Index != t.Index:
	case !bytes.Equal(r.Reply, t.answer(q.Query, r.Index)):
		h.fail(rightAnswer, "answers the blocking read %q at entry %d with %q, unlike the log", q.Query,
			r.Index, r.Reply)
	}
}

// checkForwarded verifies the result of a readiness check that no client of this node has
// requested, such as one that a leader runs for a lagging node. If the result is "not ready", it
// records the log index, so that mustWake lets the lagging node leave the request asleep.
func (c *clients) checkForwarded(h *server, q *replica.Query, r *api.ReadResult) {
	c.checkReadiness(h, q, r)
	if history := c.world.truth.historyOf(q.Query); history != nil && !api.Ready(r.Reply) {
		history.forwardedAt = max(history.forwardedAt, r.Index)
	}
}

// checkSleepers checks that no wake-up is lost on the node h. If a request sleeps although the
// model finds its command ready at the index applied, another request with the same command must be
// awake.
func (c *clients) checkSleepers(h *server, applied uint64) {
	var sleepers []*operation
	covered := map[string]bool{} // commands with a request that is awake, or that were checked
	h.node.Queued(func(t replica.Ticket, _ api.RequestID, sleeps bool) {
		if op := &c.ops[c.attempts[t-1].op]; sleeps {
			sleepers = append(sleepers, op)
		} else {
			covered[string(op.command)] = true
		}
	})
	for _, op := range sleepers {
		if !covered[string(op.command)] && c.world.truth.mustWake(op.command, applied) {
			h.fail(noOfferLost, "lets the %v sleep, although it is ready at entry %d", op, applied)
		}
		covered[string(op.command)] = true
	}
}
