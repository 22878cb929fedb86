package client

import (
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

const (
	// A run's unique name is kept after the run's time, for minRunKeep plus keptPeriods times the
	// schedule's period, so that a late push of the run is a duplicate. minRunKeep allows for a host
	// whose clock is half an hour slow. keptPeriods allows for a test that moves the store's clock by
	// whole periods.
	minRunKeep  = time.Hour
	keptPeriods = 10

	// seriesTick is how often a series reads its clock, which may jump, and retries a push.
	seriesTick = time.Second
	// seriesRefresh is how often a host pushes the next run again, in case it was deleted.
	seriesRefresh = time.Minute
	// pushGrace is how long after its time a run may still be pushed, and how long a push may hold up
	// the worker.
	pushGrace = 2 * time.Second
)

// Repeat is like Work, for a schedule: it calls do once for each time of s, and passes that time as
// due. due is in UTC, whatever the schedule's zone; use due.In for a local date. Any number of
// hosts may call Repeat, if their clocks are within half an hour of the cluster's. Give each
// schedule a stack of its own.
//
// A run is an ordinary job, with retries and dead letters, so it can run twice. Its unique name is
// its time in UTC as time.RFC3339Nano, and its value is that time as JSON. Nothing that happens to
// one run ends the series, or repeats another run. Only a deleted stack, a restore and
// CancelAndFree forget the names, and so can repeat a run. CancelJob skips a run. CancelUnique does
// not: it frees the name, so the run is enqueued again.
//
// A restored cluster has a new ID, so Repeat returns an *Error with CodeOtherCluster, as Work does.
// The series continues when Repeat is called on a new Client, as after a restart of the program.
//
// After an outage, the run that was already enqueued is executed late, and the other missed runs
// are skipped. An enqueued run is also still executed after a change of the schedule. Runs that
// take longer than the period queue up; do can skip a run whose due is too old. Such runs may
// overlap on several hosts, unless SetLimit gives the stack a Concurrency of 1.
//
// o.OnReady is called after the first attempt to enqueue. A push that fails, as at the quota, is
// reported and retried. Repeat returns as Work does, and also when the schedule has ended and its
// runs are finished. It ignores o.UntilEmpty. It returns ErrNotApplied for an invalid schedule.
func (c *Client) Repeat(
	ctx context.Context, stack string, s Schedule,
	do func(ctx context.Context, due time.Time, job *Job) error, o WorkOptions,
) error {
	if s == nil || do == nil {
		return invalidOptions("Repeat needs a schedule and a function.")
	}
	o.UntilEmpty = false // the stack is empty after a run is cancelled, but the series goes on
	w, err := c.newWorker([]string{stack}, decodeFor(do, o), o)
	if err != nil {
		return err
	}
	w.series = &series{worker: w, schedule: s, runs: NewJobs[time.Time](c, stack), now: c.now}
	return w.run(ctx)
}

// series enqueues the runs of a schedule. Every host pushes the next run by its own clock, so the
// series continues whatever happens to a run. Each run also pushes its successor, which keeps the
// series going when the cluster's clock is ahead of the hosts' timers. The runs' kept names
// deduplicate all these pushes.
type series struct {
	worker   *worker
	schedule Schedule
	runs     *Jobs[time.Time]
	now      func() time.Time

	isFailing atomic.Bool // the last push has failed
	hasEnded  atomic.Bool // the schedule has no further time
}

// begin makes the first attempt to enqueue, and returns the time of that run.
func (s *series) begin(ctx context.Context) time.Time {
	ctx, cancel := context.WithTimeout(ctx, pushGrace)
	defer cancel()
	return s.pushNext(ctx, s.now())
}

// follow keeps the next run enqueued, until ctx or the schedule ends. due is the result of begin.
func (s *series) follow(ctx context.Context, due time.Time) {
	for refreshed := time.Now(); !due.IsZero(); {
		if !ctxtime.Sleep(ctx, min(seriesTick, due.Sub(s.now()))) {
			return
		}
		now := s.now()
		if now.Before(due) && !s.isFailing.Load() && time.Since(refreshed) < seriesRefresh {
			continue
		}
		if !now.Before(due) && now.Sub(due) < pushGrace {
			s.push(ctx, due) // the earlier push may have been refused, or its job deleted
			now = due        // a timer that is a little late skips no run
		}
		due = s.pushNext(ctx, now)
		refreshed = time.Now()
	}
}

// pushNext enqueues the first run after now, and returns its time, or zero if there is none.
func (s *series) pushNext(ctx context.Context, now time.Time) time.Time {
	due, err := nextTime(s.schedule, now)
	switch {
	case err != nil:
		s.worker.stop(err)
	case due.IsZero():
		s.hasEnded.Store(true)
	default:
		s.push(ctx, due)
	}
	return due
}

// pushSuccessor enqueues the run that follows job. If job runs before its time by this host's
// clock, that is the first run after the job's time. If job is late or requeued, it is the first
// run after now, because the names of older runs may have expired.
func (s *series) pushSuccessor(ctx context.Context, job *Job) {
	var after time.Time
	// While pushes fail, series.follow retries them. A run must not wait for a push then, because
	// finishing the run may free the quota that the push needs.
	if s.isFailing.Load() || json.Unmarshal(job.Value, &after) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, pushGrace)
	defer cancel()
	if now := s.now(); !now.Before(after) {
		s.pushNext(ctx, now)
	} else if due, _ := nextTime(s.schedule, after); !due.IsZero() {
		// Unlike pushNext, this branch never ends the series, whatever time the job's value has.
		s.push(ctx, due)
	}
}

// push enqueues one run. It gives up soon after the run's time, so that an outage skips the run.
func (s *series) push(ctx context.Context, due time.Time) {
	left := due.Add(pushGrace).Sub(s.now())
	if left <= 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, left)
	defer cancel()
	period := min(max(0, s.schedule.Next(due).Sub(due)), maxDelay)
	o := EnqueueOptions{
		At: due, Unique: due.Format(time.RFC3339Nano),
		Keep: min(minRunKeep+keptPeriods*period, maxDelay),
	}
	_, err := s.runs.Enqueue(ctx, due, o)
	s.isFailing.Store(err != nil)
	switch {
	case err == nil || ctx.Err() == context.Canceled:
	case isTransient(err):
		s.worker.reportRetry(fmt.Errorf("cannot enqueue the run of %s: %w", o.Unique, err))
	default:
		s.worker.stop(err)
	}
}
