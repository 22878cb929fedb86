package sim

import (
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// Observer receives the events that a recording of a run needs besides Raft's own: changes of
// state, and replies. It must not change anything.
type Observer interface {
	// Applied is called when a node has loaded or changed its state.
	Applied(node uint64, s *statemachine.State)
	// Answered is called when a client gets the reply to a command.
	Answered(node uint64, command []byte, r *api.Result, took time.Duration)
}

func (h *server) observeState() {
	if o := h.world.Options.Observer; o != nil {
		o.Applied(uint64(h.id), h.state)
	}
}

func (h *server) observeAnswer(a *attempt, op *operation, r *api.Result) {
	if o := h.world.Options.Observer; o != nil && op.kind == api.MachineCommand {
		o.Answered(uint64(h.id), op.command, r, time.Duration(h.world.now-a.began)*time.Microsecond)
	}
}
