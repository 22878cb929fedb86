package framework

import (
	"context"
	"reflect"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/service/application"
)

// serverOf returns the server behind a node, which package drystone does not export.
func serverOf(n *drystone.Node) *server.Server {
	field := reflect.ValueOf(n).Elem().FieldByName("server")
	return reflect.NewAt(field.Type().Elem(), field.UnsafePointer()).Interface().(*server.Server)
}

// announce returns once the log records that node id runs the release a.
func announce[S any](ctx context.Context, a *drystone.App[S], n *drystone.Node, id uint64) {
	application.Submit(ctx, serverOf(n).Node(), application.Of(a).Announcement(id))
}

// startUnannounced starts a node that never announces its release.
func startUnannounced[S any](t *testing.T, a *drystone.App[S], o drystone.Options) *node.Node {
	t.Helper()
	c := node.Config{
		ID: o.ID, Dir: o.Dir, PeerListener: o.Listener, Dial: o.Dial, Cluster: map[uint64]string{},
		Machine: func() statemachine.Machine { return application.Of(a).NewMachine() },
	}
	for i, address := range o.Cluster {
		c.Cluster[uint64(i+1)] = address
	}
	s, err := server.Start(server.Config{Node: c})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close(context.Background()) })
	return s.Node()
}
