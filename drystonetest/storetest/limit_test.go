package storetest

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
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

// The Python worker and the Sidekiq fetcher poll like this, without an idempotency key.
func TestPollAtALimitWritesNothing(t *testing.T) {
	t.Parallel()
	s := New(t)
	c := s.Client()
	_, err := c.SetLimit(t.Context(), "q", client.QueueLimit{Concurrency: 1}, client.WriteOptions{})
	check(t, err)
	_, err = c.Push(t.Context(), "q", [][]byte{[]byte("a"), []byte("b")}, client.PushOptions{})
	check(t, err)
	_, err = c.Reserve(t.Context(), "q", client.ReserveOptions{Lease: day})
	check(t, err)
	// A revision is the number of the write, so it also counts the writes that change nothing.
	countWrites := func() (op int) {
		put, err := c.Put(t.Context(), "key", nil, client.PutOptions{})
		check(t, err)
		op, err = strconv.Atoi(strings.TrimPrefix(put.Revision, "r"))
		check(t, err)
		return op
	}
	before := countWrites()
	for path, body := range map[string]string{
		"/v1/stacks/q/reserve": `{"wait_ms":1}`, "/v1/reserve": `{"stacks":["q"],"wait_ms":1}`,
	} {
		url := "http://" + s.HTTPAddr() + path
		response, err := http.Post(url, "application/json", strings.NewReader(body))
		check(t, err)
		reply, err := io.ReadAll(response.Body)
		check(t, errors.Join(err, response.Body.Close()))
		if !strings.Contains(string(reply), `"empty":true`) {
			t.Errorf("%s answers %s", path, reply)
		}
	}
	if writes := countWrites() - before - 1; writes != 0 {
		t.Errorf("the polls have made %d writes", writes)
	}
}
