package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/child"
	"github.com/drystone-store/drystone/internal/command/cli"
)

const (
	// startBackoff is the longest delay after a transient failure to start a command.
	startBackoff = time.Second
	// signalSkew is how long the worker waits for its own stop signal after a job seems to have got
	// one. A SIGTERM that is sent to the worker and its jobs together may reach the jobs first.
	signalSkew = 250 * time.Millisecond
)

// jobRunner runs the command of `drystone work`, and decides which failures count against a job.
type jobRunner struct {
	options      client.WorkOptions
	program      []string
	env          *cli.Environment
	grace        time.Duration
	recordStderr bool
	deadStatuses []int
	log          func(logLine)
	// allowLeftovers is child.Command.AllowLeftovers.
	allowLeftovers bool
	// lastNotice is when a transient failure to start the command was last logged, as Unix time in
	// units of 10 s. It limits the log to one such line in each 10 s.
	lastNotice atomic.Int64
}

func (r *jobRunner) run(ctx context.Context, j *client.Job) error {
	if child.OutputLost() {
		return r.stopWithoutOutput()
	}
	subject := fmt.Sprintf("%v (lease %d)", j, j.Lease)
	log := func(message string) {
		r.log(logLine{
			Message: message, Stack: j.Stack, Job: j.ID, Unique: j.Unique, Lease: j.Lease,
			Deliveries: j.Deliveries,
		})
	}
	lease := fmt.Sprint("DRYSTONE_JOB_LEASE=", j.Lease)
	cmd := child.Command{
		Args: r.program, Input: j.Value, Expiry: j.Expiry, TTL: r.options.Lease, Grace: r.grace,
		OnLeftovers: func() { log(formatLeftovers(subject, r.grace)) },
		Env: append([]string{
			fmt.Sprint("DRYSTONE_JOB_ID=", j.ID),
			"DRYSTONE_JOB_STACK=" + j.Stack,
			// Replace NUL, which an environment variable cannot hold. Otherwise the command would fail to
			// start, and every worker that took this job would exit.
			"DRYSTONE_JOB_UNIQUE=" + strings.ReplaceAll(j.Unique, "\x00", "\uFFFD"),
			lease,
			fmt.Sprint("DRYSTONE_JOB_DELIVERIES=", j.Deliveries),
		}, r.env.Variables()...),
		Mark: lease, AllowLeftovers: r.allowLeftovers,
	}
	var stderr outputTail
	if r.recordStderr {
		cmd.Stderr = &stderr
	}
	err := cmd.Run(ctx)
	start, _ := errors.AsType[*child.StartError](err)
	exit, _ := errors.AsType[*child.ExitError](err)
	switch {
	case start != nil && start.Transient():
		if now := time.Now().Unix() / 10; r.lastNotice.Swap(now) != now {
			log(fmt.Sprintf("%v; the worker keeps retrying, and counts no delivery", start))
		}
		r.drainsWithin(startBackoff - rand.N(startBackoff*3/4))
		return client.ErrReturnJob
	case start != nil:
		return errors.Join(client.ErrStopWorker, err)
	case exit != nil && child.OutputLost():
		return r.stopWithoutOutput()
	case exit != nil && exit.Status() == 128+int(syscall.SIGTERM) && r.drainsWithin(signalSkew):
		log(subject + " got SIGTERM while the worker stops, and is returned uncounted")
		return client.ErrReturnJob
	case exit != nil && slices.Contains(r.deadStatuses, exit.Status()):
		return client.GiveUp(stderr.addTo(err))
	case exit != nil:
		return stderr.addTo(err)
	case err == child.ErrLeftovers:
		err = stderr.addTo(fmt.Errorf("%w; %s", err, leftoversAdvice))
		// A retry would probably be stopped in the same way, and would repeat the work that is done. But
		// a job without a limit of deliveries must never be skipped.
		if limit := r.options.MaxDeliveries; limit > 0 || limit == 0 && !j.Ordered {
			return client.GiveUp(err)
		}
	case err == context.DeadlineExceeded:
		return stderr.addTo(fmt.Errorf("stopped after the --job-timeout of %v", r.options.JobTimeout))
	}
	return err
}

// outputTail is a writer that keeps the last client.MaxErrorBytes of a command's output, which is
// the most that a job's error can hold.
type outputTail []byte

func (t *outputTail) Write(p []byte) (int, error) {
	*t = append(*t, p[max(0, len(p)-client.MaxErrorBytes):]...)
	*t = slices.Delete(*t, 0, max(0, len(*t)-client.MaxErrorBytes))
	return len(p), nil
}

// addTo returns err with the output appended. If the result would be too long, addTo drops the
// start of the output. Otherwise the cluster would truncate the error, and the last lines would be
// lost.
func (t *outputTail) addTo(err error) error {
	text := strings.TrimSpace(strings.ToValidUTF8(string(*t), "\uFFFD"))
	if text == "" {
		return err
	}
	if space := client.MaxErrorBytes - len(err.Error()+": ..."); len(text) > space {
		text = "..." + strings.ToValidUTF8(text[len(text)-space:], "")
	}
	return fmt.Errorf("%w: %s", err, text)
}

// stopWithoutOutput returns a job's result when the worker's standard output or error is closed.
// The job goes back to its stack, and the worker stops: if it went on, the output of all further
// jobs could be lost.
func (r *jobRunner) stopWithoutOutput() error {
	// If the worker has been signalled to stop, assume that the same signal has ended the process that
	// read its output, and report no error.
	if r.drainsWithin(signalSkew) {
		return client.ErrReturnJob
	}
	return errors.Join(client.ErrStopWorker,
		cli.Errorf("the reader of the worker's standard output or error is gone").WithNext(
			"No delivery was counted for this. Restart the worker, or send its output to a file."))
}

// drainsWithin waits up to timeout for the signal that makes the worker stop taking jobs, and
// reports whether that signal has arrived.
func (r *jobRunner) drainsWithin(timeout time.Duration) bool {
	select {
	case <-r.options.Drain:
		return true
	case <-time.After(timeout):
		return false
	}
}
