package storetest

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestRepeatRunsOnceForEachAdvance(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for period, hosts := range map[time.Duration]int{time.Hour: 1, 7 * 24 * time.Hour: 3} {
		t.Run(period.String(), func(t *testing.T) {
			store := New(t)
			// Begin in the middle of a period, so that real time brings no run of its own.
			want := store.Now().Truncate(period).Add(period)
			store.Advance(want.Add(period / 2).Sub(store.Now()))
			runs := make(chan time.Time, 100)
			record := func(_ context.Context, due time.Time, _ *client.Job) error {
				runs <- due
				return nil
			}
			var running sync.WaitGroup
			t.Cleanup(running.Wait)
			for range hosts {
				starting, ready := context.WithCancel(t.Context())
				running.Go(func() {
					defer ready()
					o := client.WorkOptions{OnReady: ready}
					err := store.Client().Repeat(t.Context(), "reports", client.Every(period), record, o)
					if err != nil {
						t.Error(err)
					}
				})
				<-starting.Done()
			}
			for i := range 25 {
				store.Advance(period)
				store.WaitIdle()
				if len(runs) != 1 {
					t.Fatalf("Advance %d gave %d runs", i, len(runs))
				}
				want = want.Add(period)
				if due := <-runs; !due.Equal(want) {
					t.Fatalf("Advance %d gave the run of %v, want %v", i, due, want)
				}
			}
		})
	}
}
