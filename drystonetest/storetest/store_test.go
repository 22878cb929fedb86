package storetest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/proof/respclient"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const day = 24 * time.Hour

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func enqueue(t *testing.T, jobs *client.Jobs[int], o client.EnqueueOptions) {
	t.Helper()
	_, err := jobs.Enqueue(t.Context(), 1, o)
	check(t, err)
}

func wantState(t *testing.T, jobs *client.Jobs[int], name string, want client.JobState) {
	t.Helper()
	if got, err := jobs.Get(t.Context(), name); err != nil || got.State != want {
		t.Fatalf("job %q is %q, %v; want %q", name, got.State, err, want)
	}
}

// startWorker runs a worker until the test ends.
func startWorker(t *testing.T, jobs *client.Jobs[int], do func(*client.Job) error) {
	var worker sync.WaitGroup
	worker.Go(func() {
		o := client.WorkOptions{Concurrency: 2, OnError: func(error) {}}
		run := func(_ context.Context, _ int, job *client.Job) error { return do(job) }
		if err := jobs.Work(t.Context(), run, o); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(worker.Wait)
}

// Both kinds of deadline are rounded, so the test repeats to meet each phase of the millisecond.
func TestAdvanceByExactlyTheDelay(t *testing.T) {
	t.Parallel()
	s := New(t)
	jobs := client.NewJobs[int](s.Client(), "jobs")
	for round := range 30 {
		name := fmt.Sprint(round)
		o := client.EnqueueOptions{Unique: name, Delay: day}
		if round%2 == 1 {
			o = client.EnqueueOptions{Unique: name, At: s.Now().Add(day)}
		}
		enqueue(t, jobs, o)
		s.Advance(day)
		wantState(t, jobs, name, client.JobWaiting)
	}
}

func TestAdvanceDeliversNothingEarly(t *testing.T) {
	t.Parallel()
	s := New(t)
	s.Advance(365 * day) // before the first write
	jobs := client.NewJobs[int](s.Client(), "jobs")
	enqueue(t, jobs, client.EnqueueOptions{Unique: "delay", Delay: day})
	enqueue(t, jobs, client.EnqueueOptions{Unique: "at", At: s.Now().Add(day)})
	for _, want := range []client.JobState{client.JobDelayed, client.JobWaiting} {
		s.Advance(day - time.Hour)
		wantState(t, jobs, "delay", want)
		wantState(t, jobs, "at", want)
	}
}

// One entry expires a bounded number of items, and a read waits only for the first such entry.
func TestAdvanceWaitsForAllExpiry(t *testing.T) {
	t.Parallel()
	s := New(t)
	const pushes, values = 50, 1000
	for range pushes {
		o := client.DelayOptions{Delay: time.Hour}
		_, err := s.Client().PushDelayed(t.Context(), "jobs", make([][]byte, values), o)
		check(t, err)
	}
	s.Advance(time.Hour)
	size, err := s.Client().Size(t.Context(), "jobs", client.ReadOptions{})
	if size != pushes*values {
		t.Errorf("%d jobs are waiting, %v; want %d", size, err, pushes*values)
	}
}

func TestAdvanceEndsKeptNames(t *testing.T) {
	t.Parallel()
	s := New(t)
	jobs := client.NewJobs[int](s.Client(), "jobs")
	startWorker(t, jobs, func(*client.Job) error { return nil })
	enqueue(t, jobs, client.EnqueueOptions{Unique: "a", Keep: day})
	s.WaitIdle()
	wantState(t, jobs, "a", client.JobDone)
	s.Advance(day)
	if _, err := jobs.Get(t.Context(), "a"); !errors.Is(err, client.ErrNoSuchJob) {
		t.Errorf("after Keep: %v", err)
	}
}

func TestAdvanceEndsLocks(t *testing.T) {
	t.Parallel()
	s := New(t)
	first, err := s.Client().Lock(t.Context(), "lock", client.LockOptions{TTL: time.Hour})
	check(t, err)
	s.Advance(time.Hour)
	<-first.Context().Done()
	if err := first.Unlock(); !errors.Is(err, client.ErrLockLost) {
		t.Errorf("the first holder's Unlock: %v", err)
	}
	second, err := s.Client().Lock(t.Context(), "lock", client.LockOptions{})
	check(t, err)
	check(t, second.Unlock())
}

func TestAdvanceEndsTheLeaseOfARunningJob(t *testing.T) {
	t.Parallel()
	s := New(t)
	jobs := client.NewJobs[int](s.Client(), "jobs")
	running := make(chan struct{})
	startWorker(t, jobs, func(job *client.Job) error {
		if job.Deliveries == 1 {
			close(running)
			<-t.Context().Done()
		}
		return nil
	})
	enqueue(t, jobs, client.EnqueueOptions{Unique: "a", Keep: day})
	<-running
	s.jobGrace = 0
	s.Advance(client.DefaultLease)
	s.Advance(client.DefaultBackoff)
	s.WaitIdle()
	got, err := jobs.Get(t.Context(), "a")
	if got.State != client.JobDone || got.Deliveries != 2 {
		t.Errorf("the job is %+v, %v; want done after 2 deliveries", got, err)
	}
}

// Each jump outlasts the worker's long poll, its lease and the retention of its replies.
func TestAdvanceUnderAWorkerRunsEachJobOnce(t *testing.T) {
	t.Parallel()
	s := New(t)
	jobs := client.NewJobs[int](s.Client(), "jobs")
	var runs atomic.Int64
	startWorker(t, jobs, func(*client.Job) error {
		runs.Add(1)
		return client.RetryAfter(day, client.ErrReturnJob)
	})
	enqueue(t, jobs, client.EnqueueOptions{})
	for want := int64(1); want <= 30; want++ {
		s.WaitIdle("jobs")
		if got := runs.Load(); got != want {
			t.Fatalf("%d runs, want %d", got, want)
		}
		s.Advance(day)
	}
}

// A job that one jump makes due is reserved at about the time of the next jump.
func TestAdvanceLetsRunningJobsFinish(t *testing.T) {
	t.Parallel()
	s := New(t)
	s.jobGrace = waitTimeout
	jobs := client.NewJobs[int](s.Client(), "jobs")
	startWorker(t, jobs, func(*client.Job) error { return nil })
	const rounds = 100
	for round := range rounds {
		enqueue(t, jobs, client.EnqueueOptions{Delay: time.Duration(round%3) * time.Millisecond})
		for range 3 {
			s.Advance(day)
		}
	}
	s.WaitIdle()
	list, err := s.Client().ListQueues(t.Context(), client.ListOptions{})
	check(t, err)
	if q := list.Queues[0]; q.Done != rounds || q.Failed != 0 {
		t.Errorf("%d jobs are done, and %d leases have expired; want %d and 0", q.Done, q.Failed, rounds)
	}
}

// With this grace, the test fails if Advance waits.
func TestAdvanceDoesNotWaitForOtherLeases(t *testing.T) {
	t.Parallel()
	s := New(t)
	s.jobGrace = day
	jobs := client.NewJobs[int](s.Client(), "jobs")
	for name, o := range map[string]client.ReserveOptions{
		"unlabelled": {Lease: time.Minute},
		"outlasts":   {Lease: time.Hour, Worker: "worker"},
	} {
		enqueue(t, jobs, client.EnqueueOptions{Unique: name})
		_, err := s.Client().Reserve(t.Context(), "jobs", o)
		check(t, err)
	}
	s.Advance(time.Minute)
	wantState(t, jobs, "unlabelled", client.JobWaiting)
	wantState(t, jobs, "outlasts", client.JobReserved)
}

func TestRedisPortFollowsTheClock(t *testing.T) {
	t.Parallel()
	s := New(t)
	redis, err := respclient.Dial(s.RedisAddr(), waitTimeout)
	check(t, err)
	defer redis.Close()
	do := func(want string, command ...string) {
		t.Helper()
		if reply, err := redis.Do(command...); !strings.Contains(reply.String(), want) {
			t.Fatalf("%q: %v, %v; want %s", command, reply, err, want)
		}
	}
	do("OK", "SET", "relative", "1", "EX", "3600")
	do("OK", "SET", "absolute", "1", "PXAT", fmt.Sprint(s.Now().Add(time.Hour).UnixMilli()))
	s.Advance(30 * time.Minute)
	do("2", "EXISTS", "relative", "absolute")
	s.Advance(30 * time.Minute)
	do("0", "EXISTS", "relative", "absolute")
}

func TestStoresShareNothing(t *testing.T) {
	t.Parallel()
	a, b := New(t), New(t)
	jobsA, jobsB := client.NewJobs[int](a.Client(), "jobs"), client.NewJobs[int](b.Client(), "jobs")
	o := client.EnqueueOptions{Unique: "same", At: time.Now().Add(time.Hour)}
	enqueue(t, jobsA, o)
	if _, err := jobsB.Get(t.Context(), "same"); !errors.Is(err, client.ErrNoSuchJob) {
		t.Fatalf("the other store: %v", err)
	}
	enqueue(t, jobsB, o)
	a.Advance(day)
	wantState(t, jobsA, "same", client.JobWaiting)
	wantState(t, jobsB, "same", client.JobDelayed)
}

func TestStoreEndsWithItsTest(t *testing.T) {
	var addresses []string
	t.Run("inner", func(t *testing.T) {
		s := New(t)
		addresses = []string{s.HTTPAddr(), s.RedisAddr()}
	})
	for _, address := range addresses {
		if conn, err := net.Dial("tcp", address); err == nil {
			conn.Close()
			t.Errorf("%s is still open", address)
		}
	}
}

// failureRecorder is a test that stores the message of its failure.
type failureRecorder struct {
	testing.TB
	message string
}

func (r *failureRecorder) Fatalf(format string, args ...any) {
	r.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// failureOf returns the message with which a call fails its test, or "".
func failureOf(s *Store, call func()) string {
	recorder := &failureRecorder{TB: s.t}
	s.t = recorder
	var caller sync.WaitGroup
	caller.Go(call)
	caller.Wait()
	s.t = recorder.TB
	return recorder.message
}

func TestAdvanceBackwardsFails(t *testing.T) {
	t.Parallel()
	s := New(t)
	if got := failureOf(s, func() { s.Advance(-time.Second) }); !strings.Contains(got, "go back") {
		t.Errorf("the failure is %q", got)
	}
}

// The store rounds the time up, so each job of this chain is delayed for a moment.
func TestWaitIdleWaitsForJobsThatAreDueNow(t *testing.T) {
	t.Parallel()
	s := New(t)
	jobs := client.NewJobs[int](s.Client(), "jobs")
	const rounds, chain = 20, 3
	var runs atomic.Int64
	startWorker(t, jobs, func(*client.Job) (err error) {
		if runs.Add(1)%chain != 0 {
			_, err = jobs.Enqueue(t.Context(), 1, client.EnqueueOptions{At: s.Now()})
		}
		return err
	})
	for round := range int64(rounds) {
		enqueue(t, jobs, client.EnqueueOptions{At: s.Now()})
		s.WaitIdle()
		if got, want := runs.Load(), (round+1)*chain; got != want {
			t.Fatalf("%d runs, want %d", got, want)
		}
	}
}

func TestWaitIdleWaitsForARunningJob(t *testing.T) {
	t.Parallel()
	s := New(t)
	s.idleTimeout = 0
	enqueue(t, client.NewJobs[int](s.Client(), "jobs"), client.EnqueueOptions{})
	_, err := s.Client().Reserve(t.Context(), "jobs", client.ReserveOptions{Lease: day})
	check(t, err)
	const want = "0 waiting and 1 running jobs"
	if got := failureOf(s, func() { s.WaitIdle() }); !strings.Contains(got, want) {
		t.Errorf("the failure is %q, want %q", got, want)
	}
}

func TestWaitIdleNamesTheStackWithoutAWorker(t *testing.T) {
	t.Parallel()
	s := New(t)
	s.idleTimeout = 0
	for _, stack := range []string{"forgotten", "paused", "failed.dead"} {
		enqueue(t, client.NewJobs[int](s.Client(), stack), client.EnqueueOptions{})
	}
	enqueue(t, client.NewJobs[int](s.Client(), "failed"), client.EnqueueOptions{Delay: day})
	_, err := s.Client().Pause(t.Context(), "paused", client.WriteOptions{})
	check(t, err)

	s.WaitIdle("paused", "failed", "missing")
	const want = `stack "forgotten" still has 1 waiting and 0 running jobs`
	if got := failureOf(s, func() { s.WaitIdle() }); !strings.Contains(got, want) {
		t.Errorf("the failure is %q, want %q", got, want)
	}
}
