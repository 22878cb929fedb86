package sim

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

const equalDraws = "Equal Draws" // a request draws the same everywhere, and no other does

// machine is the store, with a draw from the request's generator before each command: leases and
// tokens would be made of such.
type machine struct {
	statemachine.Machine
	draws *draws
}

// Apply implements statemachine.Machine.
func (m *machine) Apply(ctx *statemachine.Context, cmd []byte) statemachine.Outcome {
	m.draws.drew(ctx.Op, ctx.Rand().Uint64())
	return m.Machine.Apply(ctx, cmd)
}

// Traits implements statemachine.Machine.
func (m *machine) Traits() statemachine.Traits {
	traits := m.Machine.Traits()
	traits.Lists = true // see lists.go
	return traits
}

// draws are the numbers that requests drew on whatever replica.
type draws struct {
	of    map[uint64]uint64 // a request's, by Op
	by    map[uint64]uint64 // the request of a number
	wrong string
}

func (d *draws) drew(op, number uint64) {
	if was, ok := d.of[op]; ok && was != number {
		d.wrong = fmt.Sprintf("op %d draws the random number %016x, but %016x on another replica", op,
			number, was)
	}
	if other, ok := d.by[number]; ok && other != op {
		d.wrong = fmt.Sprintf("op %d draws the random number %016x, which op %d has already drawn", op,
			number, other)
	}
	d.of[op], d.by[number] = number, op
}

// check fails if anything was drawn that must not be: outside the machine, because a machine that
// panics is the machine's fault.
func (d *draws) check() {
	if d.wrong != "" {
		panic(failure{equalDraws, d.wrong})
	}
}

// Application is what a simulated cluster replicates in place of the store.
type Application struct {
	New func() statemachine.Machine // with Traits.MustWait
	// Draw returns a command or a query. below returns a number from 0 on, and below n.
	Draw func(below func(n int) int, read bool) []byte
	// Waits reports whether a command or query blocks until it is ready; nil: none does.
	Waits func(encoded []byte) bool
	// Differ tells where two machines differ; false: they are equal.
	Differ func(a, b statemachine.Machine) (field string, yes bool)
}

// newMachine returns the empty state machine of a node.
func (w *world) newMachine() statemachine.Machine {
	if a := w.Options.Application; a != nil {
		return a.New()
	}
	return &machine{w.truth.store.NewMachine(), &w.draws}
}

// draw draws an operation's command or query. In a third of the seeds, every other client of the
// store uses the Redis protocol.
func (c *clients) draw(op *operation) {
	w := c.world
	if a := w.Options.Application; a != nil {
		op.command = a.Draw(c.random.below, op.read)
		return
	}
	redis := w.Options.Seed%3 == 2 && op.client%2 == 0 && w.story == nil
	r := w.truth.store.Draw(op.stack, op.read, redis)
	op.command, op.waits, op.redis, op.trial = r.Encoded, r.Waits, r.Redis, r.TrialReply
}

// maxReply makes every other attempt of a Lua script a trial.
func (op *operation) maxReply(ticket replica.Ticket) uint64 {
	if ticket%2 == 0 && op.kind == api.MachineCommand {
		return op.trial
	}
	return 0
}

// same fails if the state of a replica that has come as far as the log is another one.
func (t *truth) same(h *server) {
	if t.application == nil || h.state.Point().Index != t.Index {
		return
	}
	field, differ := t.world.Options.Application.Differ(h.machine, t.application)
	if differ {
		h.fail(equalState, "has a different %s at entry %d than a node that never stopped", field,
			t.Index)
	}
}
