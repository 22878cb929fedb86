package load

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"sync"
)

// Jobs returns a closed-loop load: each producer pushes its next job when a worker has received its
// previous job. So no backlog grows, and every job that is counted is also reserved and
// acknowledged.
//
// push must return when the job is durable. work must pass each job to handle until ctx ends. Jobs
// runs work in a goroutine that it adds to workers.
func Jobs(
	ctx context.Context, producers int,
	push func(ctx context.Context, producer int, job []byte) error,
	work func(ctx context.Context, handle func(job []byte)) error, workers *sync.WaitGroup,
) (Turn, error) {
	const warmUpJobs = 2 // per producer
	ctx, stop := context.WithCancelCause(ctx)
	calls := make([]Call, producers)
	handled := make([]chan struct{}, producers)
	for i := range calls {
		job := fmt.Appendf(nil, "%-*d", ValueBytes, i)
		handled[i] = make(chan struct{}, 1)
		calls[i] = func(ctx context.Context, _ int) error {
			if err := push(ctx, i, job); err != nil {
				return err
			}
			select {
			case <-handled[i]:
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
	}
	workers.Go(func() {
		stop(work(ctx, func(job []byte) {
			producer := producerOf(job)
			select {
			case handled[producer] <- struct{}{}:
			default:
				stop(fmt.Errorf("a job of producer %d was delivered twice", producer))
			}
		}))
	})
	return InTurns(ctx, calls), Each(ctx, calls, warmUpJobs*producers)
}

// producerOf returns the number of the producer that has pushed a job of Jobs.
func producerOf(job []byte) int {
	producer, _ := strconv.Atoi(string(bytes.TrimSpace(job))) // the job is that number, padded
	return producer
}
