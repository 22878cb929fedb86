package load

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"
)

// Turn runs a load for one benchmark turn of about d, and waits for its calls in flight. The first
// turn is the warm-up. Each later turn returns a sample that covers all turns since the warm-up,
// and that does not include the nodes' Usage.
type Turn func(d time.Duration) (Sample, error)

// InTurns returns a Turn that runs the calls concurrently, each in a closed loop. Even the shortest
// turn makes at least one call. The goroutines live until ctx ends, so that their stacks do not
// have to grow again in each turn.
func InTurns(ctx context.Context, calls []Call) Turn {
	deadlines := make(chan time.Time)
	finished := make(chan error, len(calls))
	m := NewMeter(nil)
	for _, call := range calls {
		go func() {
			for {
				select {
				case deadline := <-deadlines:
					finished <- m.repeatUntil(ctx, call, deadline)
				case <-ctx.Done():
					return
				}
			}
		}()
	}
	warm := false
	return func(d time.Duration) (_ Sample, err error) {
		began := time.Now()
		for range calls {
			select {
			case deadlines <- began.Add(d):
			case <-ctx.Done():
				return Sample{}, context.Cause(ctx)
			}
		}
		for range calls {
			err = cmp.Or(err, <-finished)
		}
		m.elapsed += time.Since(began)
		sample := m.Sample()
		if !warm {
			warm = true
			m = NewMeter(nil)
		}
		return sample, err
	}
}

func (m *Meter) repeatUntil(ctx context.Context, call Call, deadline time.Time) error {
	start := time.Since(deadline)
	for {
		if err := call(ctx, rand.IntN(Keys)); err != nil {
			return err
		}
		end := time.Since(deadline)
		m.latencies.Record(end - start)
		if end >= 0 {
			return nil
		}
		start = end
	}
}
