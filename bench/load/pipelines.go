package load

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
)

// Steps has the functions that the workers of a pipeline of two steps call with a job's value.
type Steps struct{ First, Second func(job []byte) }

// Pipelines is like Jobs, for pipelines of two steps: each producer pushes its next job when a
// worker has received the second job of its previous pipeline. The load fails unless each pipeline
// runs its first step once, and then its second step once.
//
// work must pass each pushed job to First, and then enqueue a second job with the same value, in
// the transaction that completes the first job. It must pass that job to Second.
func Pipelines(
	ctx context.Context, producers int,
	push func(ctx context.Context, producer int, job []byte) error,
	work func(ctx context.Context, steps Steps) error, workers *sync.WaitGroup,
) (Turn, error) {
	ctx, stop := context.WithCancelCause(ctx)
	lastStep := make([]atomic.Int32, producers) // of each producer's pipeline; 0 for its push
	advance := func(job []byte, step int32) bool {
		producer := producerOf(job)
		previous := lastStep[producer].Swap(step)
		if previous != step-1 {
			stop(fmt.Errorf("step %d of producer %d has run after step %d", step, producer, previous))
		}
		return previous == step-1
	}
	begin := func(ctx context.Context, producer int, job []byte) error {
		lastStep[producer].Store(0)
		return push(ctx, producer, job)
	}
	return Jobs(ctx, producers, begin, func(ctx context.Context, finish func([]byte)) error {
		return work(ctx, Steps{
			First: func(job []byte) { advance(job, 1) },
			Second: func(job []byte) {
				if advance(job, 2) {
					finish(job)
				}
			},
		})
	}, workers)
}
