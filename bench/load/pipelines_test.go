package load

import (
	"context"
	"sync"
	"testing"
)

// A system that leaves out or repeats the first step of a pipeline gets no result.
func TestPipelinesNeedBothSteps(t *testing.T) {
	for firstRuns, isValid := range []bool{false, true, false} {
		ctx, cancel := context.WithCancel(t.Context())
		queue := make(chan []byte, 2)
		push := func(_ context.Context, _ int, job []byte) error {
			queue <- job
			return nil
		}
		work := func(ctx context.Context, steps Steps) error {
			for {
				select {
				case job := <-queue:
					for range firstRuns {
						steps.First(job)
					}
					steps.Second(job)
				case <-ctx.Done():
					return ctx.Err()
				}
			}
		}
		var workers sync.WaitGroup
		if _, err := Pipelines(ctx, 2, push, work, &workers); (err == nil) != isValid {
			t.Errorf("with %d runs of the first step, the error is %v", firstRuns, err)
		}
		cancel()
		workers.Wait()
	}
}
