package client

import (
	"sync/atomic"
	"time"
)

// fetchLimit limits how many jobs a worker reserves at once. Their leases all begin when the node
// executes the request, but no job runs before the whole response has arrived. On a narrow link, a
// job for each free slot could take longer than the lease.
//
// The size of a job is known only afterwards. So the worker begins with one job, and then follows
// the speed of the last response.
type fetchLimit struct {
	jobs   atomic.Int64
	budget time.Duration // for the transfer of one response
}

func newFetchLimit(lease, timeout time.Duration) *fetchLimit {
	return &fetchLimit{budget: min(lease, timeout) / 8}
}

func (f *fetchLimit) get() int { return max(1, int(f.jobs.Load())) }

func (f *fetchLimit) reset() { f.jobs.Store(0) }

// observe adapts the limit to a response with some jobs, whose body took a time to arrive.
func (f *fetchLimit) observe(jobs int, transfer time.Duration) {
	if jobs == 0 {
		return
	}
	each := max(transfer/time.Duration(jobs), 1)
	f.jobs.Store(int64(min(f.budget/each, MaxConcurrency)))
}
