package history

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store/native"
)

// roundTimeout bounds a round, and so the error of a sample's time.
const roundTimeout = 2 * time.Second

// Node is the node whose queues are sampled: a *gateway.Gateway, or a fake in tests.
type Node interface {
	CheckReady(ctx context.Context) *gateway.Error
	QueryLocal(ctx context.Context, timeout time.Duration, query []byte) api.ReadResult
}

// Run samples the queues of a node every Interval, until stop is closed.
func (t *Table) Run(node Node, stop <-chan struct{}) {
	ticker := time.NewTicker(Interval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			t.sample(node)
		case <-stop:
			return
		}
	}
}

// sample records one round, unless the node is not up to date or answers too late.
func (t *Table) sample(node Node) {
	ctx := context.Background()
	start := time.Now()
	if node.CheckReady(ctx) != nil {
		return
	}
	result := node.QueryLocal(ctx, roundTimeout, native.EncodeSampleQuery(t.names()))
	samples, ok := result.View.([]native.QueueSample)
	// The process may also have been paused since the check.
	if !ok || time.Since(start) > roundTimeout {
		return
	}
	t.record(start.Round(0), samples)
}
