package overview

import (
	"testing"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
)

func TestShrinkingQueueHasProgressed(t *testing.T) {
	t.Parallel()
	q := &native.InspectedQueue{Row: execution.Row{Size: 5}}
	for waiting, want := range map[uint64]bool{4: true, 5: false, 6: false} {
		if got := hasProgressed(q, &native.QueueSample{Waiting: waiting}); got != want {
			t.Errorf("from 5 to %d waiting jobs: got %t, want %t", waiting, got, want)
		}
	}
}

func TestRateDoesNotExcuseHungJobsAtConcurrency(t *testing.T) {
	t.Parallel()
	const now = 2 * hungAfterMs
	row := execution.Row{Size: 5, Reserved: 2, HasCounts: true, ThrottledUntil: now + 1}
	for concurrency, want := range map[uint64]bool{2: true, 3: false} {
		row.Limit.Concurrency = concurrency
		if got := seemsStalled(&native.InspectedQueue{Row: row}, now); got != want {
			t.Errorf("concurrency %d: got %t, want %t", row.Limit.Concurrency, got, want)
		}
	}
}
