package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// maxSpaceBackoff is the longest time between two attempts of a result that waits for space.
const maxSpaceBackoff = 2 * time.Second

var (
	// errNoSpace replaces no_space for a transaction with a commit. It is not transient, so the batch
	// is split, and only the jobs that need the space wait for it.
	errNoSpace = errors.New("the cluster is at its quota, or its disks or its memory are full")
	// errNotAwaited reports an arrival for which no job is pending.
	errNotAwaited = errors.New("no job waits for it: the part has arrived before or is " +
		"misspelt, the wait has ended, or EnqueueWhen was not called first")
)

// isRefusal reports whether err, the outcome of a transaction, concerns its content. A revoked
// token, for example, does not, and must not turn jobs into dead letters.
func isRefusal(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok {
		return err == errNoSpace || err == errNotAwaited
	}
	if isTransient(e) || hasLeaseEnded(e) {
		return false
	}
	switch e.Status {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound, http.StatusConflict,
		http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
		return true
	}
	return false
}

// handleCommitReply handles err, the outcome of a transaction that sent only r and its commit.
func (w *worker) handleCommitReply(ctx context.Context, r jobResult, err error) {
	c := *r.commit
	switch {
	case isAcknowledged(err) && c.job.staged.mayBeCommitted.Load():
		w.reportResult(r, fmt.Errorf("%v is acknowledged, although no reply has confirmed it; its "+
			"follow-ups and its part were written, unless the job acknowledges itself", r))
	case isAcknowledged(err) && r.outcome == jobDone:
		if c.hasSuccessors() {
			w.reportLostSuccessors(r)
		}
		r.outcome = jobAcked
		w.sendReduced(ctx, r, commit{result: c.result, record: c.record}, nil)
	case !isRefusal(err):
		w.handleReply(r, err)
	case r.hasArrival() && (err == errNotAwaited || errors.Is(err, ErrNoSuchKey)):
		notice := fmt.Errorf("%v: its part %q for %q of stack %q is ignored, because %w", r,
			c.arrival.part, c.arrival.to.unique, c.arrival.to.stack, errNotAwaited)
		c.arrival = arrival{}
		w.sendReduced(ctx, r, c, notice)
	case !c.hasSuccessors():
		w.sendReduced(ctx, r, commit{}, fmt.Errorf("%v: its run is not recorded: %w", r, err))
	case err == errNoSpace:
		w.busy.Add(1) // the job keeps a worker slot
		w.awaitingSpace.Go(func() {
			defer w.freeSlots(1)
			w.awaitSpace(ctx, r)
		})
	default:
		w.giveUpRefused(ctx, r, err)
	}
}

// sendReduced sends r again with a smaller commit. It reports notice, unless that is nil or the
// lease has ended, in which case an earlier attempt or the job's next delivery decides.
func (w *worker) sendReduced(ctx context.Context, r jobResult, c commit, notice error) {
	c.job = r.commit.job
	r.commit = nil
	if c.record != nil || c.hasSuccessors() {
		r.commit = &c
	}
	var err error
	if !r.isEmpty() {
		err = w.writeResults(ctx, []jobResult{r})
	}
	isAckedByJob := isAcknowledged(err) && !c.job.staged.mayBeCommitted.Load()
	if notice != nil && (!hasLeaseEnded(err) || isAckedByJob) {
		w.reportResult(r, notice)
	}
	w.handleBatchReply(ctx, []jobResult{r}, err)
}

// giveUpRefused makes a job a dead letter after the cluster has refused what was to follow it. A
// retry would repeat the job's effect, and would be refused again. But an ordered job is retried
// all the same, because the follow-ups of its successors would overtake its own.
func (w *worker) giveUpRefused(ctx context.Context, r jobResult, refusal error) {
	cause := giveUpUnlessOrdered(fmt.Errorf("the job succeeded, but the cluster refused its "+
		"follow-ups or its part: %w", refusal))
	r.outcome = jobFailed
	r, failure := w.fail(ctx, r, r.commit.job, cause)
	w.sendReduced(ctx, r, commit{record: r.commit.record}, failure)
}

// awaitSpace renews the lease of a finished job, and sends its result, until there is space.
func (w *worker) awaitSpace(ctx context.Context, r jobResult) {
	// The lease's age is not known here, so the zero time makes the first renewal due at once.
	lease := keeper{ttl: w.Lease, lost: ErrLeaseLost}
	lease.renew = func(ctx context.Context, o WriteOptions) error {
		_, err := w.client.Extend(ctx, r.stack, r.lease, w.Lease, o)
		return err
	}
	err := errNoSpace
	for backoff := minBackoff; err == errNoSpace; backoff = min(2*backoff, maxSpaceBackoff) {
		w.reportWait(r)
		_ = lease.confirm(ctx, w.reportRetry) // the write reports the end of the lease
		backOff(ctx, 0, min(backoff, w.Lease/4))
		err = w.writeResults(ctx, []jobResult{r})
	}
	w.handleBatchReply(ctx, []jobResult{r}, err)
}

func (w *worker) reportWait(r jobResult) {
	w.reportRetry(fmt.Errorf("%v has finished, and keeps its lease until there is space for its "+
		"follow-ups or its part: %w", r, errNoSpace))
}
