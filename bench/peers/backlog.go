package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/client"
)

const backlogGroup, kindsGroup = "backlog", "kinds"

const (
	backlogQueue = "backlog"

	// bulkWorkload is the workload that only enqueues, with bulkJobs jobs in each call.
	bulkWorkload = "enqueue"
	bulkJobs     = 10_000

	// A backlog has several jobs for each worker slot. Otherwise a benchmark turn would measure only
	// the start and the end of the drain.
	minJobsPerSlot = 5
	minBacklog     = 20
)

// backlogWorkloads are bulkWorkload and the workloads drain/SLOTS/TIME, where SLOTS is the number
// of worker slots and TIME is the duration of a job.
var backlogWorkloads = []string{
	bulkWorkload,
	"drain/1/0ms", "drain/10/0ms", "drain/100/0ms", "drain/2000/0ms",
	"drain/1/5ms", "drain/10/5ms", "drain/100/5ms", "drain/2000/5ms",
}

// kindWorkloads are like backlogWorkloads, and end with a colon and a load.JobKind.
var kindWorkloads = []string{
	"enqueue:2KB", "drain/10/0ms:2KB", "drain/100/0ms:2KB", "enqueue:unique", "drain/100/0ms:unique",
}

func isBacklog(workload string) bool {
	return slices.Contains(slices.Concat(backlogWorkloads, kindWorkloads, groupDrains), workload)
}

func splitKind(workload string) (plain string, _ load.JobKind) {
	plain, kind, _ := strings.Cut(workload, ":")
	return plain, load.JobKind(kind)
}

func backlogRows(workloads []string) (all []row) {
	for _, workload := range workloads {
		all = append(all, newRow(workload, describeBacklog(workload), throughput,
			"drystone-backlog "+workload, "river "+workload))
	}
	return all
}

func newDrain(workload string) (d load.Drain) {
	parts := strings.Split(workload, "/")
	d.Slots, _ = strconv.Atoi(parts[1]) // the workload names are valid constants
	d.JobTime, _ = time.ParseDuration(parts[2])
	return d
}

var kindTitles = map[load.JobKind]string{
	load.LargeJobs: "jobs of 2 KB", load.UniqueJobs: "unique jobs",
	load.FewGroups: "10 groups", load.ManyGroups: "1,000 groups",
}

// describeBacklog returns the title of a workload's row.
func describeBacklog(workload string) string {
	workload, kind := splitKind(workload)
	jobs := kindTitles[kind]
	if workload == bulkWorkload {
		return "enqueue, " + formatNumber(bulkJobs) + " " + cmp.Or(jobs, "jobs") + " at a time"
	}
	d := newDrain(workload)
	slots := "1 slot"
	if d.Slots > 1 {
		slots = formatNumber(float64(d.Slots)) + " slots"
	}
	if d.JobTime == 0 {
		return "drain, " + slots + ", " + cmp.Or(jobs, "empty jobs")
	}
	return fmt.Sprintf("drain, %s, jobs of %d ms", slots, d.JobTime.Milliseconds())
}

// backlog is a queue of a running system that is filled in bulk.
type backlog struct {
	clear   func() error
	enqueue func(load.Backlog) error
	// drain returns the time from the worker's start until all results were confirmed.
	drain func(load.Drain) (time.Duration, error)
}

// open returns the load of a workload. It also sets t.beforeTurn, which clears the queue before
// each benchmark turn, and refills it if the workload is a drain.
func (b backlog) open(t *trial, workload string) load.Turn {
	t.minTurn = time.Second
	workload, kind := splitKind(workload)
	if workload == bulkWorkload {
		t.beforeTurn = func(time.Duration) error { return b.clear() }
		return sumTurns(func(length time.Duration) (load.Sample, error) {
			return b.enqueueFor(kind, length)
		})
	}
	d := newDrain(workload)
	var last load.Sample
	t.beforeTurn = func(length time.Duration) error {
		d.Jobs = max(minBacklog, minJobsPerSlot*d.Slots, int(last.PerSecond*length.Seconds()))
		if err := b.clear(); err != nil {
			return err
		}
		return b.enqueue(load.Backlog{Jobs: d.Jobs, Kind: kind})
	}
	return sumTurns(func(time.Duration) (load.Sample, error) {
		elapsed, err := b.drain(d)
		last = newRate(d.Jobs, elapsed)
		return last, err
	})
}

func (b backlog) enqueueFor(kind load.JobKind, length time.Duration) (load.Sample, error) {
	began := time.Now()
	for jobs := bulkJobs; ; jobs += bulkJobs {
		err := b.enqueue(load.Backlog{Jobs: bulkJobs, Kind: kind})
		if elapsed := time.Since(began); err != nil || elapsed >= length {
			return newRate(jobs, elapsed), err
		}
	}
}

func newRate(count int, elapsed time.Duration) load.Sample {
	return load.Sample{Seconds: elapsed.Seconds(), PerSecond: float64(count) / elapsed.Seconds()}
}

// drainer returns a function for backlog.drain. That function calls the RPC method Drain of n,
// which must be a process that runs a worker.
func (n *node) drainer(ctx context.Context) func(load.Drain) (time.Duration, error) {
	return func(d load.Drain) (elapsed time.Duration, err error) {
		err = n.call(ctx, "Drain", d, &elapsed)
		return elapsed, err
	}
}

// openBacklog starts a worker program, and returns its queue. The benchmark's own process enqueues
// the jobs, because the worker may be built with an older client that lacks EnqueueMany. All
// workloads use one queue, so that the next workload clears the jobs that bulkWorkload leaves.
func (s *drystoneServer) openBacklog(ctx context.Context) (backlog, error) {
	if err := s.startWorker(ctx, backlogQueue); err != nil {
		return backlog{}, err
	}
	c, err := s.newClient(ctx, s.nodes[0], client.DefaultTimeout)
	return backlog{
		clear: func() error { return deleteBacklog(ctx, c) },
		enqueue: func(b load.Backlog) error {
			var options func(load.Job) client.EnqueueOptions
			if b.Kind == load.UniqueJobs {
				options = keepName
			} else if b.Kind.Groups() > 0 {
				options = groupByName
			}
			_, err := client.NewJobs[load.Job](c, backlogQueue).EnqueueMany(ctx, b.NewJobs(), options)
			return err
		},
		drain: s.worker.drainer(ctx),
	}, err
}

func deleteBacklog(ctx context.Context, c *client.Client) error {
	_, err := c.DeleteStack(ctx, backlogQueue, client.WriteOptions{})
	if errors.Is(err, client.ErrNoSuchStack) {
		return nil
	}
	return err
}

// keepName returns the options with which a relay of the outbox enqueues a job: a unique name that
// is kept for an hour.
func keepName(job load.Job) client.EnqueueOptions {
	return client.EnqueueOptions{Unique: job.Name(), Keep: time.Hour}
}
