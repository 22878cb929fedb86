package node

import "time"

// An idle node skips the ticks that would have no effect (docs/adr/0037). It becomes idle only at a
// tick at which the writer and the applier have no work, because their watchdogs count ticks. So a
// busy node never moves its timer. Three things end the idle state:
//
//   - A loop turn leaves the host with work. Every turn schedules the timer again.
//   - A role becomes due (roles.request).
//   - A handshake changes the membership, which the host reads at each tick.
//
// The last two can happen outside a turn. They clear roles.idle first, and wake the loop second, so
// a concurrent turn either sees the change or is followed by another turn.

// idleAfter is how long the writer and the applier must be without work before the node skips
// ticks. It keeps a node ticking between bursts of requests. If the process slept between them,
// each burst would wake the monitor thread of Go's runtime, which then polls at its highest rate
// and slows the burst.
const idleAfter = time.Second

// scheduleTick sets the timer for the next tick. It is called at the end of a loop turn, and
// reports whether the node is idle.
func (n *member) scheduleTick(now time.Duration) (idle bool) {
	skip, until := 0, uint64(0)
	if n.roles.idle.Load() {
		skip, until = n.host.IdleTicks()
		if skip == 0 {
			n.roles.idle.Store(false)
		}
	}
	n.loop.ticker.schedule(now, skip, until)
	return skip > 0
}

// resumeTicks ends the idle state from outside a loop turn, so that the next tick is on time.
func (n *Node) resumeTicks() {
	if m := n.joined(); m != nil && m.roles.idle.Swap(false) {
		m.inbox.wake.ring()
	}
}

// startRole marks a role as due from outside a loop turn, and wakes a worker for it.
func (n *member) startRole(r *role) {
	if wasIdle := n.roles.request(r); wasIdle {
		n.inbox.wake.ring()
	}
	n.roles.announce()
}
