package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/client"
)

// groupsGroup names the rows that measure job groups. groupsSystem names their main experiment.
const groupsGroup, groupsSystem = "groups", "drystone-groups"

const (
	plainDrain = "drain/100/0ms"

	// These workloads measure how long a job waits behind the backlog of another job group (see
	// customers). The number is the size of that backlog.
	shortWait, longWait = "wait/10000", "wait/100000"

	// With these values the worker finishes at most 2,000 jobs a second, so most of the backlog
	// remains after a benchmark turn.
	waitSlots   = 10
	waitJobTime = 5 * time.Millisecond

	largeCustomer, smallCustomer = "large", "small"
)

var (
	groupDrains = []string{
		plainDrain + ":" + string(load.FewGroups), plainDrain + ":" + string(load.ManyGroups),
	}
	groupWaits = []string{shortWait, longWait}
)

func groupRows() (all []row) {
	for _, workload := range groupDrains {
		_, kind := splitKind(workload)
		r := newRow(fmt.Sprint("groups/drain/", kind.Groups()), describeBacklog(workload), throughput,
			groupsSystem+" "+workload, "drystone-backlog "+plainDrain)
		r.long = true
		all = append(all, r)
	}
	newWait := func(percentile string, m metric) row {
		r := newRow("groups/wait/"+percentile, percentile+" of a wait behind 100,000 jobs", m,
			groupsSystem+" "+longWait, groupsSystem+"-short "+shortWait)
		r.long = true
		return r
	}
	return append(all, newWait("p50", p50), newWait("p99", p99))
}

// hasGroups reports whether a drystone binary supports job groups.
func hasGroups(binary string) bool {
	help, err := exec.Command(binary, "push", "--help").Output()
	return err == nil && bytes.Contains(help, []byte("--group"))
}

func groupByName(job load.Job) client.EnqueueOptions {
	return client.EnqueueOptions{Group: job.Name()}
}

// customers is a queue that two customers share: a large customer with a backlog, and a small one
// that enqueues one job at a time. Each job's value is the name of its customer, which is also its
// job group.
type customers struct {
	jobs    *client.Jobs[string]
	waiting atomic.Int64  // the number of the large customer's jobs that have not started
	started chan struct{} // receives a value when a job of the small customer starts
}

// openWait returns a load that measures how long a job of the small customer waits to start, behind
// the large customer's backlog.
func (s *drystoneServer) openWait(ctx context.Context, t *trial, workload string) (
	load.Turn, error,
) {
	c, err := s.newClient(ctx, s.nodes[0], client.DefaultTimeout)
	if err != nil {
		return nil, err
	}
	q := &customers{jobs: client.NewJobs[string](c, backlogQueue), started: make(chan struct{}, 1)}
	_, backlog := splitWorkload(workload)
	t.minTurn = time.Second / 2
	t.beforeTurn = func(time.Duration) error { return q.refill(ctx, backlog) }
	waits := load.InTurns(ctx, []load.Call{q.awaitSmallJob})
	return func(d time.Duration) (load.Sample, error) {
		stop := q.startWorker(ctx)
		sample, err := waits(d)
		err = cmp.Or(stop(), err)
		if err == nil && q.waiting.Load() < int64(backlog/2) {
			err = fmt.Errorf("a turn of %v has used over half of the backlog; lower -turn", d)
		}
		return sample, err
	}, deleteBacklog(ctx, c)
}

func (q *customers) refill(ctx context.Context, backlog int) error {
	missing := backlog - int(q.waiting.Swap(int64(backlog)))
	_, err := q.jobs.EnqueueMany(ctx, slices.Repeat([]string{largeCustomer}, missing),
		func(customer string) client.EnqueueOptions { return client.EnqueueOptions{Group: customer} })
	return err
}

// startWorker starts the queue's worker. The returned function drains the worker, and returns the
// worker's error.
func (q *customers) startWorker(ctx context.Context) (stop func() error) {
	handle := func(ctx context.Context, customer string, _ *client.Job) error {
		if customer == largeCustomer {
			q.waiting.Add(-1)
			time.Sleep(waitJobTime)
			return nil
		}
		select {
		case q.started <- struct{}{}:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	drain, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		ended <- q.jobs.Work(ctx, handle, client.WorkOptions{Concurrency: waitSlots, Drain: drain})
	}()
	return func() error {
		close(drain)
		return <-ended
	}
}

// awaitSmallJob enqueues a job of the small customer, and returns when it has started.
func (q *customers) awaitSmallJob(ctx context.Context, _ int) error {
	_, err := q.jobs.Enqueue(ctx, smallCustomer, client.EnqueueOptions{Group: smallCustomer})
	if err != nil {
		return err
	}
	select {
	case <-q.started:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
