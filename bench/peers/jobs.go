package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/bench/worker"
	"github.com/drystone-store/drystone/internal/proof/launch"
)

const jobsGroup = "jobs"

// jobWorkloads have the form jobs/PRODUCERS. Each workload has as many workers as producers.
var jobWorkloads = []string{"jobs/1", "jobs/64", "jobs/256"}

func jobRows() (all []row) {
	for _, peer := range []string{"river", "beanstalkd", "nats"} {
		all = append(all, perCallers(row{
			name: "jobs/" + peer + "/#", title: "whole jobs, # producers", metric: throughput,
			ours: "drystone-work jobs/#", baselines: []series{series(peer + " jobs/#")},
		}, 1, 64, 256)...)
	}
	return all
}

// jobQueue is one queue of a running system.
type jobQueue struct {
	// push returns when a job is durable. Each producer has a number, from 0.
	push func(ctx context.Context, producer int, job []byte) error
	// work runs the workers until ctx ends. Each worker passes a job to handle, acknowledges the job,
	// and waits for the confirmation before it handles the next job.
	work func(ctx context.Context, handle func(job []byte)) error
}

// openQueue creates a queue. callers is both the number of its producers and the number of its
// workers. The queue's connections close when ctx ends.
type openQueue func(ctx context.Context, name string, callers int) (jobQueue, error)

// offerJobs sets t.open, so that each workload runs on a new queue that open creates.
func offerJobs(t *trial, open openQueue) {
	queues := 0
	t.open = func(ctx context.Context, workload string) (load.Turn, error) {
		queues++
		name := fmt.Sprint("jobs", queues)
		if t.region != nil {
			return newArrivals(workload).openJobs(ctx, t, open, name)
		}
		_, callers := splitWorkload(workload)
		q, err := open(ctx, name, callers)
		if err != nil {
			return nil, err
		}
		return q.start(ctx, t, callers)
	}
}

func (q jobQueue) start(ctx context.Context, t *trial, callers int) (load.Turn, error) {
	return load.Jobs(ctx, callers, q.push, q.work, &t.clients)
}

// runWorkers starts the given number of workers, which each call step repeatedly, until ctx ends or
// a step fails. It does not wait for workers that are blocked: they end when their connections
// close.
func runWorkers(ctx context.Context, workers int, step func(worker int) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	for worker := range workers {
		go func() {
			for ctx.Err() == nil {
				if err := step(worker); err != nil {
					fail(err)
				}
			}
		}()
	}
	<-ctx.Done()
	return context.Cause(ctx)
}

// measureDrystoneJobs starts a cluster for the job workloads. Producers and workers both use the Go
// client, and the workers use the defaults of Work.
func measureDrystoneJobs(ctx context.Context, t *trial) error {
	s := &drystoneServer{cluster: t.cluster}
	if err := s.serve(ctx); err != nil {
		return err
	}
	if err := s.warm(ctx); err != nil {
		return err
	}
	queues := 0
	t.open = func(ctx context.Context, workload string) (load.Turn, error) {
		if err := s.stopWorker(); err != nil {
			return nil, err
		}
		if err := t.findLeader(ctx, func(n *node) bool { return s.leads(ctx, n) }); err != nil {
			return nil, err
		}
		if slices.Contains(groupWaits, workload) {
			return s.openWait(ctx, t, workload)
		}
		if isBacklog(workload) {
			b, err := s.openBacklog(ctx)
			return b.open(t, workload), err
		}
		queues++
		name := fmt.Sprint("jobs", queues)
		start := s.startWorker
		if isPipelines(workload) {
			start = s.startPipelineWorker
		}
		if err := start(ctx, name); err != nil {
			return nil, err
		}
		if t.region != nil {
			return newArrivals(workload).openWorkerJobs(ctx, t)
		}
		_, producers := splitWorkload(workload)
		return s.worker.prepareTurns(ctx, producers)
	}
	return nil
}

// startWorker starts the worker program for a queue, in the leader's zone if there are zones.
func (c *cluster) startWorker(ctx context.Context, queue string) error {
	return c.startWorkerProgram(ctx, c.nodeProgram, worker.Mode, queue)
}

// startWorkerProgram is like startWorker, for any mode that has the arguments of worker.Mode.
func (c *cluster) startWorkerProgram(ctx context.Context, binary, mode, queue string) error {
	leader := c.nodes[0]
	place := starter
	if c.region != nil {
		place = c.region.Zones[leader.ID-1].Starter
	}
	program, err := launch.NewNode(place, c.dir, uint64(len(c.nodes)+1))
	if err != nil {
		return err
	}
	control := program.HTTP
	if c.region != nil {
		c.region.Zones[leader.ID-1].Expose(control)
	}
	c.worker = &node{
		Node: program, control: control,
		command: []string{binary, mode, control, leader.HTTP, queue},
	}
	if err := c.worker.start(); err != nil {
		return err
	}
	return c.await(ctx, "the worker program", func() bool {
		return c.worker.call(ctx, "Ping", struct{}{}, nil) == nil
	})
}

func (c *cluster) stopWorker() error {
	if c.worker == nil {
		return nil
	}
	err := c.worker.kill()
	c.worker = nil
	return err
}
