package sim

import (
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/raft"
)

// skippedTicks is the property that the engine gets every tick that an idle node has skipped,
// before any message. Otherwise heartbeats and elections are late, or a follower counts the time
// before a heartbeat as silence after it.
const skippedTicks = "Skipped Ticks"

var (
	markSkippedTicks = newMark("ticks skipped")     // a node passed skipped ticks to its host
	markPausedAsleep = newMark("paused while idle") // ticks within a pause counted as skipped
)

// tickMs is the period of a node's ticks.
const tickMs = 10

// drawSkipsTicks reports whether the idle nodes of a seed skip ticks as real nodes do. That is so
// in half of the seeds. In the others they run these ticks, to check the property idleTicks. The
// choice is a hash of the seed, so it is independent of the options that the seed selects by a
// modulus.
func drawSkipsTicks(seed uint64) bool {
	chance := random{^seed}
	return chance.below(2) == 0
}

// skipTick skips the tick at the time at, on the node's clock, if a real node would sleep through
// it (internal/node/idle.go). It reports whether it did. The node's next loop turn passes the
// skipped tick to the host.
func (h *server) skipTick(at uint64) bool {
	asleep := h.world.plan.skipsTicks && !h.loopPlanned && !h.events.Ticked && !hasInputs(&h.events) &&
		!h.writer.busy && h.applier.step == 0
	if !asleep || !h.idle.take(at) {
		return false
	}
	h.events.SkippedTicks++
	return true
}

// skipPausedTicks skips the ticks that fell into a pause that has just ended. A process that is
// paused while it sleeps cannot distinguish them from other ticks that it has slept through. The
// last tick of the pause is left out, because it is among the events in h.missed.
func (h *server) skipPausedTicks() {
	first := uint64(h.watch.now(h.halted)/ms) + tickMs
	for at := first; at+tickMs <= h.clock() && h.skipTick(at); at += tickMs {
		h.ticks++
		h.world.reach(markPausedAsleep)
	}
}

// handle passes events to the host, and checks that their ticks reach the engine.
func (h *server) handle(now uint64, e *host.Events) {
	h.world.reachIf(e.SkippedTicks > 0, markSkippedTicks)
	h.owedTicks = e.SkippedTicks
	h.node.Handle(now, e)
	if e.Ticked {
		h.owedTicks++
	}
	if h.owedTicks != 0 {
		h.fail(skippedTicks, "has skipped %d ticks, and its engine's clock is now %d ticks behind",
			e.SkippedTicks, h.owedTicks)
	}
}

func (e watched) Tick() {
	e.node.owedTicks--
	e.Engine.Tick()
}

// checkTicksFirst fails the run if the engine is about to get a message before it has got all
// skipped ticks.
func (h *server) checkTicksFirst(m *raft.Message) {
	if h.owedTicks > 0 {
		h.fail(skippedTicks, "handles a message of n%d before %d ticks that it has skipped", m.From,
			h.owedTicks)
	}
}
