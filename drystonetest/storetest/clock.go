package storetest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/client"
)

// jobGrace is how long Advance waits for a running job whose lease it would end.
const jobGrace = time.Second

// Now returns the time on the store's clock: the real time, plus all that Advance has added.
func (s *Store) Now() time.Time {
	return time.Now().Add(time.Duration(s.advanced.Load()))
}

// Advance moves the store's clock forward by d, in one jump. When it returns, the delayed jobs that
// fell due are waiting or with a worker. The keys, locks and leases that expired are gone, and so
// are the unique names of jobs whose EnqueueOptions.Keep has ended. Advance does not wait until
// workers have run the due jobs; WaitIdle does. A backoff begins at the new time, so each retry of
// a job needs an Advance of its own.
//
// If the jump would end the lease of a job that a worker is running, Advance first gives that job a
// second of real time to finish. After that, Advance names the job in the test's log, and the job
// is delivered again. Advance does not wait for a lease without a worker's label, such as a lease
// from Client.Reserve.
//
// A jump as long as the TTL of a held lock ends that lock, without a log line. Another caller can
// then take the lock before the holder's context has ended.
//
// WorkOptions.JobTimeout and the timeouts of requests, such as that of a blocking pop, go by real
// time. A negative d fails the test.
func (s *Store) Advance(d time.Duration) {
	s.t.Helper()
	if d < 0 {
		s.t.Fatalf("storetest: Advance(%v): the store's clock cannot go back", d)
	}
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	graceEnds := time.Now().Add(s.jobGrace)
	for {
		advanced, err := s.tryAdvance(ctx, d, time.Now().After(graceEnds))
		if err != nil {
			s.t.Fatalf("storetest: Advance(%v) did not finish: %v", d, err)
		}
		if advanced {
			return
		}
		time.Sleep(pollInterval)
	}
}

// tryAdvance moves the clock forward by d, and reports whether it did. Unless isForced is true, it
// leaves the clock unchanged if the jump might end the lease of a running job.
func (s *Store) tryAdvance(ctx context.Context, d time.Duration, isForced bool) (bool, error) {
	s.t.Helper()
	queues, index, err := s.listQueues(ctx)
	if err != nil {
		return false, err
	}
	running, err := s.findRunningJob(ctx, queues, d)
	if err != nil || running != "" && !isForced {
		return false, err
	}
	if running != "" {
		s.t.Logf("storetest: Advance(%v) ends the lease of %s, which is still running. Unless that is "+
			"intended, call WaitIdle first.", d, running)
	}
	return s.server.Node().SkipTime(ctx, d, func(lastIndex uint64) bool {
		if lastIndex != index && !isForced {
			return false // a worker may have reserved a job since the queues were read
		}
		s.advanced.Add(int64(d)) // before the skip, so that a job that falls due sees the new Now
		return true
	})
}

// findRunningJob names a job that a worker runs, and whose lease ends within d. It returns "" if
// there is none.
func (s *Store) findRunningJob(ctx context.Context, queues []client.Queue, d time.Duration) (
	string, error,
) {
	for _, q := range queues {
		if q.Reserved == 0 || q.IsGroup {
			continue
		}
		page, err := s.client.Leases(ctx, q.Name, client.LeasesOptions{Limit: maxPageRows})
		if err != nil && !errors.Is(err, client.ErrNoSuchStack) {
			return "", err
		}
		for _, lease := range page.Leases {
			if lease.Worker != "" && lease.ExpiresIn <= d {
				return fmt.Sprintf("job %d of stack %q", lease.Job, q.Name), nil
			}
		}
	}
	return "", nil
}
