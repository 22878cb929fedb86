package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// Transactions describes producers that enqueue each job in a SQL transaction.
type Transactions struct {
	Producers int
	Leader    string // the address of drystone's leader, or "" for River

	IsRelayRemote bool // the outbox's relay runs in another process than the producers
}

// JobStream is like Jobs, but its producers do not wait for the workers. A benchmark turn ends when
// the workers have received all jobs that were pushed in it, and its sample covers only that turn.
func JobStream(
	ctx context.Context, producers int,
	push func(ctx context.Context, producer int, job []byte) error,
	work func(ctx context.Context, handle func(job []byte)) error, workers *sync.WaitGroup,
) Turn {
	ctx, stop := context.WithCancelCause(ctx)
	var pushed, handled atomic.Int64
	workers.Go(func() { stop(work(ctx, func([]byte) { handled.Add(1) })) })
	produce := func(producer int, until time.Time) {
		job := fmt.Appendf(nil, "%-*d", ValueBytes, producer)
		for time.Now().Before(until) {
			if err := push(ctx, producer, job); err != nil {
				stop(err)
				return
			}
			pushed.Add(1)
		}
	}
	return func(d time.Duration) (Sample, error) {
		began, before := time.Now(), pushed.Load()
		var producing sync.WaitGroup
		for producer := range producers {
			producing.Go(func() { produce(producer, began.Add(d)) })
		}
		producing.Wait()
		for handled.Load() < pushed.Load() && ctx.Err() == nil {
			ctxtime.Sleep(ctx, time.Millisecond)
		}
		if handled.Load() > pushed.Load() {
			stop(errors.New("a job was delivered twice"))
		}
		seconds := time.Since(began).Seconds()
		rate := float64(pushed.Load()-before) / seconds
		return Sample{Seconds: seconds, PerSecond: rate}, context.Cause(ctx)
	}
}
