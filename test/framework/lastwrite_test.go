package framework

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

// A node that stops just after a panic refuses writes, but only once its workers have returned.
func TestWorkerWritesLastAfterPanic(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		app := drystone.New[int]("shares")
		share := drystone.Write(app, "share", func(n *int, _ *drystone.Context, by int) (int, error) {
			*n += 100 / by
			return *n, nil
		})
		last := make(chan error, 1)
		app.Go(func(ctx context.Context, n *drystone.Node) error {
			<-ctx.Done()
			time.Sleep(100 * time.Millisecond)
			_, err := share.Call(context.WithoutCancel(ctx), n, 1)
			last <- err
			return nil
		})
		c := newCluster(t, 1, func(_ int, o drystone.Options) (*drystone.Node, error) {
			return app.Start(o)
		})
		if _, err := share.Call(t.Context(), c.node(0), 0); !errors.Is(err, drystone.ErrPanicked) {
			t.Fatalf("a division by zero returns %v", err)
		}
		c.stop(0)
		if err := <-last; err != nil {
			t.Errorf("the worker's last write fails: %v", err)
		}
	})
}
