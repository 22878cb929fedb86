package sim

import (
	"cmp"
	"slices"
)

// hasIdleWorkers reports whether most clients of a seed are workers that wait for a job, at the node
// at which the others push. Four seeds in nineteen have them. In the rest, pops outnumber reserves,
// and early attempts are rare.
func hasIdleWorkers(seed uint64) bool { return seed%19%5 == 1 }

// addIdleWorkers lets most clients use the awaited stack. It does not change a plan that has a
// focus in which no client waits.
func (p *plan) addIdleWorkers() {
	if p.focus != "" && p.waits == 0 {
		return
	}
	p.idleWorkers = true
	p.waits = 900_000
	p.reads = min(p.reads, 200_000)
	p.maxInflight = max(p.maxInflight, 256<<10) // a smaller limit admits few blocked requests
	p.setClients(max(p.clients, 12), 100)
}

// isProducer reports whether a client never blocks. Without such clients, all would soon be asleep.
func (p *plan) isProducer(client int) bool { return p.idleWorkers && client%4 == 1 }

// disturbEarlyAttempt may let the client leave, let its node or the leader fail, or send another
// push, while an early attempt is in flight. Random events seldom hit such a short time.
func (c *clients) disturbEarlyAttempt(h *server, ticket int) {
	w, r := c.world, &c.random
	if !w.plan.idleWorkers || w.healing {
		return
	}
	delay := r.spread(w.plan.delayMin)
	if r.below(10) == 0 {
		w.always(delay, func() {
			c.onHangUp(uint64(ticket), false)
			h.wake()
		})
	}
	if r.below(40) == 0 {
		f, victim := pick(r, faultKill, faultPause, faultIsolate), pick(r, h, cmp.Or(w.leader(), h))
		w.disturb(delay, func() { w.strike(f, victim) })
	}
	if r.below(3) == 0 {
		w.always(r.spread(delay), func() { c.pushAtOnce(pick(r, h, cmp.Or(w.leader(), h))) })
	}
	// An ordinary isolation seldom lasts until the node counts as cut off.
	wait := &c.attempts[ticket-1].wait
	if wait.EndIfCutOff && wait.TimeoutMs > longIsolationMs && r.below(8) == 0 {
		w.disturb(0, func() { w.isolateLong(h) })
	}
}

// pushAtOnce lets an idle client, if there is one, push to the awaited stack through a node.
func (c *clients) pushAtOnce(h *server) {
	w := c.world
	i := slices.IndexFunc(c.all, func(x client) bool { return x.op < 0 && !x.scripted })
	if i < 0 || w.healing || !h.up || h.replica == nil {
		return
	}
	op := c.newOperation(i)
	op.stack = w.plan.stacks
	op.command = w.truth.store.Encode("push", c.names[op.stack], []string{string(c.value())})
	c.add(i, op)
	c.attempt(i, h, pick(&c.random, w.plan.timeoutMs...))
}

// longIsolationMs is long enough for an isolated node to count as cut off.
const longIsolationMs = 6000

// isolateLong cuts a node off in both directions for longIsolationMs.
func (w *world) isolateLong(h *server) {
	if w.strikes(faultNames[faultIsolate]) {
		w.faults[faultIsolate]++
		w.isolate(h, 0)
		w.disturb(longIsolationMs*ms, w.heal)
	}
}
