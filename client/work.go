package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"
)

// The defaults of WorkOptions.
const (
	DefaultLease         = 30 * time.Second
	DefaultBackoff       = time.Second
	DefaultMaxBackoff    = 10 * time.Minute
	DefaultMaxDeliveries = 20
)

// MaxConcurrency is the highest WorkOptions.Concurrency.
const MaxConcurrency = 100_000

// ErrStopWorker is for a job function that cannot do any job at all. If the function returns an
// error that wraps ErrStopWorker, the job returns to its stack and the delivery is not counted.
// Work then drains, and returns that error.
var ErrStopWorker = errors.New("the worker cannot continue")

// ErrReturnJob is for a job function that fails through no fault of its job. If the function
// returns an error that wraps ErrReturnJob, the job returns to its stack without backoff, and the
// delivery is not counted.
//
// The job is then first in line again. If the cause of the failure persists, the worker spins on
// that job and starves the others. So for an outage, return RetryAfter(d, ErrReturnJob). To stay
// within the rate limit of a service, use Client.SetLimit.
var ErrReturnJob = errors.New("the job is returned uncounted")

// WorkOptions are the options of Work. Zero selects a field's default: a Lease of 30 s, a Backoff
// of 1 s, a MaxBackoff of 10 minutes, and 20 deliveries.
type WorkOptions struct {
	// Concurrency is how many jobs run at once; the default is 1. On a slow link, the worker reserves
	// that many jobs in several requests, so that each job arrives well within its lease.
	Concurrency int
	// Lease is how long a job stays reserved after its worker has crashed. It must be at least MinTTL.
	// The lease is renewed while the job runs, and a running job keeps it through an outage of half
	// the lease.
	Lease time.Duration
	// Backoff and MaxBackoff delay a failed job as in ReserveOptions. A negative Backoff means none.
	// The default of MaxBackoff is at least Backoff.
	Backoff, MaxBackoff time.Duration
	// MaxDeliveries is the number of failed deliveries after which a job moves to the dead-letter
	// stack NAME.dead. A negative value means no limit. Zero means DefaultMaxDeliveries, unlike the
	// command's --max-deliveries 0, but no limit for a job that is Job.Ordered.
	MaxDeliveries int
	// JobTimeout ends the context of a job after this time. The default is no limit. A function that
	// keeps running still holds its lease, counts towards Concurrency, and is reported to OnError.
	JobTimeout time.Duration
	// UntilEmpty makes Work return when the stacks have no waiting, reserved or delayed item, and
	// none is paused. It does not wait for pending jobs: see Jobs.EnqueueWhen.
	UntilEmpty bool
	// Drain shuts the worker down gracefully when it is closed: Work takes no more jobs, and returns
	// when the running ones have finished. If a node dies during a reserve, the drain can take a whole
	// Lease, and a stop can take StopTimeout and 2 s more.
	Drain <-chan struct{}
	// DrainTimeout limits how long a drain waits for the running jobs. After it, their contexts end,
	// and the jobs that fail are returned uncounted. The default is no limit. If ctx ends sooner,
	// DrainTimeout does not delay the stop.
	DrainTimeout time.Duration
	// StopTimeout, if it is set, makes the end of Work's context drain the worker: the running jobs
	// get this long before their contexts end. With it, signal.NotifyContext gives a graceful stop.
	StopTimeout time.Duration
	// OnError receives the errors that do not stop the worker, one at a time: a *JobError for each
	// failed job, and other errors for outages and lost leases. The default logs them: see
	// Options.Logger.
	//
	// A failed job is nacked after OnError has returned. If that nack is the first request to find
	// that the lease has ended, a second error follows, which wraps ErrLeaseLost and is not a
	// *JobError.
	OnError func(error)
	// OnReady, if not nil, is called once, before the first job, when the cluster has accepted the
	// worker's first request for jobs. That shows that the endpoints, TLS options and token work.
	OnReady func()
	// Worker labels the leases, as in ReserveOptions. The default is HOST:PID.
	Worker string
	// History, if it is set, records each delivery of a job with a unique name for this long, at most
	// ten years: its times, its worker, and its result or error. See Jobs.History and Job.SetResult.
	// The records count towards the quota.
	History time.Duration
}

// Job is one delivery of an item to the job function of Work.
type Job struct {
	ID         uint64 // see Reserved.Job
	Stack      string
	Value      []byte
	Lease      uint64 // the lease ID, which is a fencing token: see Reserved.Lease
	Deliveries uint64 // how many times the job was delivered, including this time
	Unique     string // see Reserved.Unique
	// Ordered reports whether the job has a GroupConcurrency of 1, so that its group waits for it. It
	// is always false below cluster version 17.
	Ordered bool

	keeper keeper
	staged staging
}

// Expiry returns the earliest time at which the job's lease can expire, on the local monotonic
// clock: one lease after the last confirmed renewal was sent.
func (j *Job) Expiry() time.Time { return j.keeper.expiry() }

// String names the job for a log, by its ID, its stack, and its unique name if it has one.
func (j *Job) String() string {
	switch {
	case j.ID == 0:
		return fmt.Sprintf("job of stack %q", j.Stack)
	case j.Unique != "":
		return fmt.Sprintf("job %d of stack %q named %q", j.ID, j.Stack, j.Unique)
	}
	return fmt.Sprintf("job %d of stack %q", j.ID, j.Stack)
}

// Work calls do for each job of the stacks, oldest first, and takes from a later stack only when
// the earlier ones are empty. If do returns nil, the job is acknowledged. If it returns an error or
// panics, the job is retried with backoff, and the cluster stores the text with the job. GiveUp and
// RetryAfter override the backoff. Delivery is at least once.
//
// The function must return when its context ends. If the lease cannot be renewed, that happens a
// quarter of the lease before Job.Expiry, and the context.Cause is ErrLeaseLost.
//
// When ctx ends, so do the contexts of the running jobs, and those that then fail are returned
// uncounted. To let them finish instead, set o.StopTimeout or use o.Drain. Work then returns nil,
// once all calls of do have returned. It outlasts failovers and outages, and returns an error only
// if a retry cannot help, such as ErrForbidden or ErrNeedsUpgrade.
//
// A worker that is cancelled while its node stalls waits 2 s for the jobs that it has requested.
// If they arrive later, each has used up a delivery, which may have been its last.
func (c *Client) Work(
	ctx context.Context, stacks []string, do func(context.Context, *Job) error, o WorkOptions,
) error {
	w, err := c.newWorker(stacks, do, o)
	if err != nil {
		return err
	}
	return w.run(ctx)
}

// newWorker checks the arguments of Work, and fills in the defaults.
func (c *Client) newWorker(stacks []string, do func(context.Context, *Job) error, o WorkOptions) (
	*worker, error,
) {
	o.Concurrency, o.Lease = cmp.Or(o.Concurrency, 1), cmp.Or(o.Lease, DefaultLease)
	o.MaxBackoff = cmp.Or(o.MaxBackoff, max(DefaultMaxBackoff, o.Backoff))
	o.Backoff = min(max(0, cmp.Or(o.Backoff, DefaultBackoff)), o.MaxBackoff)
	hasDefaultLimit := o.MaxDeliveries == 0
	o.MaxDeliveries = max(0, cmp.Or(o.MaxDeliveries, DefaultMaxDeliveries))
	if o.Worker == "" {
		host, _ := os.Hostname() // if this fails, the PID alone still helps
		o.Worker = fmt.Sprintf("%s:%d", host, os.Getpid())
	}
	switch {
	case do == nil || len(stacks) == 0 || len(stacks) > MaxReserveStacks:
		return nil, invalidOptions(fmt.Sprintf("Work needs a function, and 1 to %d stacks.",
			MaxReserveStacks))
	case o.Concurrency < 0 || o.Concurrency > MaxConcurrency:
		return nil, invalidOptions(fmt.Sprintf("Concurrency must be between 1 and %d.", MaxConcurrency))
	case o.Lease < MinTTL:
		return nil, invalidOptions(fmt.Sprintf("Lease must be at least %v.", MinTTL))
	case o.MaxBackoff < 0 || o.JobTimeout < 0 || o.DrainTimeout < 0 || o.StopTimeout < 0:
		return nil, invalidOptions("MaxBackoff, JobTimeout, DrainTimeout and StopTimeout must not be " +
			"negative.")
	case o.History < 0 || o.History > maxDelay:
		return nil, invalidOptions("History must be between zero and ten years.")
	case o.History > 0 && slices.ContainsFunc(stacks, isTooLongForHistory):
		return nil, invalidOptions(fmt.Sprintf("With History, the name of a stack may have at most %d "+
			"bytes.", maxHistoryStackBytes))
	}
	return &worker{
		WorkOptions: o, client: c, stacks: stacks, do: do, freed: make(chan struct{}, 1),
		results: make(chan jobResult, o.Concurrency), fetchLimit: newFetchLimit(o.Lease, c.timeout),
		hasDefaultLimit: hasDefaultLimit,
	}, nil
}
