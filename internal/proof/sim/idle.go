package sim

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
)

// idleTicks is the property that a tick has no effect if the host has allowed skipping it. Real
// nodes skip such ticks. In half of the seeds, simulated nodes run them, and so find a timer that
// host.Host.IdleTicks omits. In the others they skip them too (skipping.go).
const idleTicks = "Idle Ticks"

// idleness is the last result of host.Host.IdleTicks, less the ticks since.
type idleness struct {
	ticks int
	until uint64
}

// take reports whether the next tick may be skipped if it comes at a time, and if so counts it.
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

// takeIdleTick reports whether a turn has only a tick that a real node would skip.
func (h *server) takeIdleTick(now uint64, e *host.Events) bool {
	return e.Ticked && e.SkippedTicks == 0 && !hasInputs(e) && h.idle.take(now)
}

// updateIdleness follows a turn that a real node would run. As there, idleness begins at a tick.
func (h *server) updateIdleness(ticked bool) {
	if ticked || h.idle.ticks > 0 {
		h.idle.ticks, h.idle.until = h.node.IdleTicks()
	}
}

// carryOutIdle is carryOut for a tick that a real node would skip. Only an entry that corrects the
// log's wall clock may result, because no timer can foresee a change of the node's clock.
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
