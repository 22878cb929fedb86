package drystone

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/service/application"
)

// SetCompareInterval sets how often the nodes of an application compare their states.
func SetCompareInterval[S any](a *App[S], d time.Duration) { application.Of(a).CompareInterval = d }

// StartUnannounced starts a node that never announces its release.
func StartUnannounced[S any](a *App[S], o Options) (*Node, error) {
	app := application.Of(a)
	n, err := start(app.Name, &o, func() statemachine.Machine { return app.NewMachine() },
		gateway.Application{})
	if err == nil {
		n.runInBackground(func(context.Context) error { return nil })
	}
	return n, err
}

// Announce returns once the log records that node id runs the release a.
func Announce[S any](ctx context.Context, a *App[S], n *Node, id uint64) {
	application.Submit(ctx, n.server.Node(), application.Of(a).Announcement(id))
}

// StaleMs returns how stale the node's state may be once it has applied the entries that it has.
func StaleMs(ctx context.Context, n *Node) uint64 {
	s, _ := n.server.Node().Status(ctx, 0)
	return s.StaleMs
}
