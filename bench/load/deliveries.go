package load

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
)

// DeliveryWorkers is the number of workers for a load of [Deliveries].
const DeliveryWorkers = 64

// Deliveries returns a call that pushes a job, and returns when a worker has received that job,
// which may be before the push returns. The call is safe for concurrent use. It fails once ctx has
// ended, or any push has failed. The other arguments are as for [Jobs].
func Deliveries(
	ctx context.Context, push func(ctx context.Context, producer int, job []byte) error,
	work func(ctx context.Context, handle func(job []byte)) error, workers *sync.WaitGroup,
) Call {
	ctx, stop := context.WithCancelCause(ctx)
	var lastJob atomic.Int64
	var pending sync.Map // has a channel for each job that no worker has received
	workers.Go(func() {
		stop(work(ctx, func(job []byte) {
			received, found := pending.LoadAndDelete(string(job))
			if found {
				close(received.(chan struct{}))
			}
		}))
	})
	return func(context.Context, int) error {
		job := fmt.Appendf(nil, "%-*d", ValueBytes, lastJob.Add(1))
		received := make(chan struct{})
		pending.Store(string(job), received)
		go func() {
			if err := push(ctx, 0, job); err != nil {
				stop(err)
			}
		}()
		select {
		case <-received:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
