package client

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Each job renews its own lease. Jobs that were reserved together renew together, so thousands of
// them would send as many requests on as many connections, and could lose their leases to that
// load. So in a burst, the renewals share transactions. One ended lease fails a whole transaction.
// After any failure, each job therefore renews alone, and gets its own error.

const (
	// maxLoneRenewals is how many renewals may be under way before further ones share transactions.
	maxLoneRenewals = 32
	// renewalBatchDelay is how long a transaction waits for more renewals.
	renewalBatchDelay = 2 * time.Millisecond
)

// renewals collects the renewals of a worker into batches.
type renewals struct {
	pending atomic.Int64 // the renewals that are under way, alone or in a batch

	mu   sync.Mutex
	open *renewalBatch // the batch that further renewals join, or nil
}

// renewalBatch is one transaction of renewals.
type renewalBatch struct {
	steps     []any
	done      chan struct{}
	succeeded bool // to be read once done is closed
}

// renewLease extends the lease of a job by the worker's Lease.
func (w *worker) renewLease(ctx context.Context, stack string, lease uint64, o WriteOptions) error {
	pending := w.renewals.pending.Add(1)
	defer w.renewals.pending.Add(-1)
	if pending > maxLoneRenewals {
		step := Fields{"do": "extend", "stack": stack, "lease": lease, "lease_ms": w.Lease}
		isRenewed := w.renewInBatch(ctx, step)
		if isRenewed {
			return nil
		}
	}
	_, err := w.client.Extend(ctx, stack, lease, w.Lease, o)
	return err
}

// renewInBatch sends a step with those of other jobs, and reports whether the cluster has applied
// it. The job that opens a batch also sends it.
func (w *worker) renewInBatch(ctx context.Context, step Fields) bool {
	batch, isFirst := w.renewals.join(step)
	if !isFirst {
		select {
		case <-batch.done:
			return batch.succeeded
		case <-ctx.Done():
			return false
		}
	}
	defer close(batch.done)
	// A job has half of its lease for a renewal. The batch may take half of that time, which is 7.5 s
	// of a lease of 30 s, and leaves the rest for renewals that go alone.
	ctx, cancel := context.WithTimeout(ctx, w.Lease/4)
	defer cancel()
	time.Sleep(renewalBatchDelay)
	w.renewals.seal(batch)
	_, err := w.client.write(ctx, stepsCall(batch.steps), WriteOptions{}, nil)
	batch.succeeded = err == nil
	return batch.succeeded
}

// join adds a step to the open batch, or opens a new one.
func (r *renewals) join(step Fields) (batch *renewalBatch, isFirst bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	isFirst = r.open == nil || len(r.open.steps) == maxSteps
	if isFirst {
		r.open = &renewalBatch{done: make(chan struct{})}
	}
	r.open.steps = append(r.open.steps, step)
	return r.open, isFirst
}

// seal lets no further step join a batch.
func (r *renewals) seal(batch *renewalBatch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == batch {
		r.open = nil
	}
}
