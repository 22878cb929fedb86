package client

import (
	"sync/atomic"
	"time"
)

// fetchLimit limits how many jobs a worker reserves at once. Their leases all begin when the node
// executes the request, but no job runs before the whole response has arrived. On a slow link,
// downloading a job for each free worker slot could take longer than the lease.
//
// The size of a job is known only after it has arrived. So the worker begins with one job, and then
// sets the limit from the transfer speed of the last response.
type fetchLimit struct {
	jobs   atomic.Int64
	budget time.Duration // how long the transfer of one response should take
}

func newFetchLimit(lease, timeout time.Duration) *fetchLimit {
	return &fetchLimit{budget: min(lease, timeout) / 8}
}

func (f *fetchLimit) get() int { return max(1, int(f.jobs.Load())) }

func (f *fetchLimit) reset() { f.jobs.Store(0) }

// observe updates the limit after a response, given the number of jobs in it and the transfer time
// of its body.
func (f *fetchLimit) observe(jobs int, transfer time.Duration) {
	if jobs == 0 {
		return
	}
	each := max(transfer/time.Duration(jobs), 1)
	f.jobs.Store(int64(min(f.budget/each, MaxConcurrency)))
}
