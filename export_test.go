package drystone

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/statemachine"
)

// CompareEvery sets how often the nodes of an application compare their states.
func CompareEvery[S any](a *App[S], d time.Duration) { a.compares = d }

// StartSilent starts a node that never tells the log of its program.
func StartSilent[S any](a *App[S], o Options) (*Node, error) {
	n, err := start(a.name, &o, func() statemachine.Machine { return a.machine() }, nil)
	if err == nil {
		n.beside(func(context.Context) error { return nil })
	}
	return n, err
}

// Tell returns when the log knows that a node runs this application.
func Tell[S any](ctx context.Context, a *App[S], n *Node, id uint64) {
	n.tell(ctx, a.program(id).command())
}

// StaleMs is how old the state of a node may be, once it has executed what it has.
func StaleMs(ctx context.Context, n *Node) uint64 {
	s, _ := n.server.Node().Status(ctx, 0)
	return s.StaleMs
}
