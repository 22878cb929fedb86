package storehttp

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store/native"
)

// maxTimeError bounds the duration of a round, and the age of the state that it reads.
const maxTimeError = 2 * time.Second

// sampledNode is the node whose queues are sampled: a *gateway.Gateway, or a fake in tests.
type sampledNode interface {
	CheckReady(ctx context.Context) *gateway.Error
	QueryLocal(ctx context.Context, timeout time.Duration, query []byte) api.ReadResult
}

// Run samples the queues of a node every historyInterval, until stop is closed.
func (t *historyTable) Run(node sampledNode, stop <-chan struct{}) {
	ticker := time.NewTicker(historyInterval)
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
func (t *historyTable) sample(node sampledNode) {
	ctx := context.Background()
	start := time.Now()
	if node.CheckReady(ctx) != nil {
		return
	}
	result := node.QueryLocal(ctx, maxTimeError, native.EncodeSampleQuery(t.names()))
	samples, ok := result.View.([]native.QueueSample)
	// CheckReady is not enough: a node stays ready for two election timeouts after the leader's last
	// message, which may be longer than maxTimeError.
	isStale := result.StaleMs > uint64(maxTimeError.Milliseconds())
	// The duration is checked too, because the process may have been paused since CheckReady.
	if !ok || isStale || time.Since(start) > maxTimeError {
		return
	}
	t.record(start.Round(0), samples)
}
