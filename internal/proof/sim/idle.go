package sim

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
)

// idleTicks is the property that a tick has no effect if the host has allowed skipping it. Real
// nodes skip such ticks. In half of the seeds, simulated nodes run them, which exposes any timer
// that host.Host.IdleTicks overlooks. In the other half they skip them as real nodes do
// (skipping.go).
const idleTicks = "Idle Ticks"

// idleness is the last result of host.Host.IdleTicks, minus the ticks that have passed since.
type idleness struct {
	ticks int
	until uint64
}

// take reports whether a tick at the time at may be skipped, and if so deducts it from i.ticks.
func (i *idleness) take(at uint64) bool {
	if i.ticks == 0 || at >= i.until {
		return false
	}
	i.ticks--
	return true
}

// hasInputs reports whether there is any event other than ticks.
func hasInputs(e *host.Events) bool {
	inputs := len(e.Received) + len(e.Lost) + len(e.Applied) + len(e.Saved) + len(e.Shipped) +
		len(e.Calls) + len(e.Writes) + len(e.Reads) + len(e.Cancelled)
	return inputs > 0 || e.Persisted > 0 || e.Drain || e.Space != api.SpaceEnough
}

// takeIdleTick reports whether the only event of a loop turn is a tick that a real node would skip.
// If so, it deducts that tick from h.idle.
func (h *server) takeIdleTick(now uint64, e *host.Events) bool {
	return e.Ticked && e.SkippedTicks == 0 && !hasInputs(e) && h.idle.take(now)
}

// updateIdleness refreshes h.idle after a loop turn that a real node would also run. As on a real
// node, an idle period can begin only at a tick.
func (h *server) updateIdleness(ticked bool) {
	if ticked || h.idle.ticks > 0 {
		h.idle.ticks, h.idle.until = h.node.IdleTicks()
	}
}

// carryOutIdle is called in place of carryOut if a tick that a real node would skip has effects.
// Such a tick must have none, so carryOutIdle fails the run. The exception is an entry that
// corrects the log's wall clock, because a node cannot foresee that its clock will jump.
func (h *server) carryOutIdle(fx *host.Effects) {
	if h.idle != (idleness{}) && !correctsWallClock(fx) {
		h.fail(idleTicks, "has effects at a tick that it may skip: %+v", *fx)
	}
	h.idle = idleness{}
	h.carryOut(fx)
}

func correctsWallClock(fx *host.Effects) bool {
	if len(fx.Append.Entries) == 0 {
		return false
	}
	entry, err := api.DecodeEntry(fx.Append.Entries[0].Data)
	return err == nil && entry.Calendar != 0
}
