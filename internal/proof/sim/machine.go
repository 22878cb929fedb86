package sim

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
)

const equalDraws = "Equal Draws" // a request draws the same everywhere, and no other does

// machine is the store, with a draw from the request's generator before each command: leases and
// tokens would be made of such.
type machine struct {
	*store.Store
	draws *draws
}

// Apply implements statemachine.Machine.
func (m *machine) Apply(ctx *statemachine.Context, cmd []byte) []byte {
	m.draws.drew(ctx.Op, ctx.Rand().Uint64())
	return m.Store.Apply(ctx, cmd)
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

// RunApplication runs a simulated cluster of an application, as Run does one of the store.
func RunApplication(o Options, a *Application) Report {
	o.application = a
	return Run(o)
}

// same fails if the state of a replica that has come as far as the log is another one.
func (t *truth) same(h *server) {
	if t.application == nil || h.state.Point().Index != t.Index {
		return
	}
	field, differ := t.world.Options.application.Differ(h.machine, t.application)
	if differ {
		h.fail(equalState, "has a different %s at entry %d than a node that never stopped", field,
			t.Index)
	}
}
