package storetest

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

func TestWaitIdleTakesJobsUnderASlowRateAsDelayed(t *testing.T) {
	t.Parallel()
	s := New(t)
	limit := client.QueueLimit{Rate: 20, Per: day}
	_, err := s.Client().SetLimit(t.Context(), "mails", limit, client.WriteOptions{})
	check(t, err)
	jobs := client.NewJobs[int](s.Client(), "mails")
	var runs atomic.Int64
	startWorker(t, jobs, func(*client.Job) error {
		runs.Add(1)
		return nil
	})
	for range 7 {
		enqueue(t, jobs, client.EnqueueOptions{})
	}
	for _, want := range []int64{3, 6, 7} {
		s.WaitIdle()
		if got := runs.Load(); got != want {
			t.Fatalf("%d jobs have run, want %d", got, want)
		}
		s.Advance(day)
	}
}

func TestWaitIdleWaitsForAFastRate(t *testing.T) {
	t.Parallel()
	limit := client.QueueLimit{Rate: 100, Per: time.Minute}
	for _, c := range []struct {
		waiting   uint64
		throttled time.Duration
		waits     bool
	}{
		{33, time.Second, true},
		{34, time.Second, false},
		{1, time.Second + time.Millisecond, false},
		{1000, 0, true}, // a worker can take a job now
	} {
		q := client.Queue{Waiting: c.waiting, Throttled: c.throttled, Limit: limit}
		if hasWork(q) != c.waits {
			t.Errorf("%+v: WaitIdle waits: %t", c, !c.waits)
		}
	}
}
