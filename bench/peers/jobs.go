package main

import (
	"context"
	"fmt"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/client"
)

const jobsGroup = "jobs"

// jobWorkloads are jobs/PRODUCERS. There are as many workers.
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
	// work runs the workers until ctx ends. Each passes a job to handle, and has its
	// acknowledgement confirmed before it handles the next.
	work func(ctx context.Context, handle func(job []byte)) error
}

// openQueue creates a queue for a number of producers and as many workers. Its connections close
// when ctx ends.
type openQueue func(ctx context.Context, name string, callers int) (jobQueue, error)

// offerJobs gives each workload a new queue.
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

// runWorkers repeats a step in each of some workers, until ctx ends or a step fails. It does not
// wait for workers that are blocked: they end when their connections close.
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

// measureDrystoneJobs uses the Go client for both sides, with the defaults of Work.
func measureDrystoneJobs(ctx context.Context, t *trial) error {
	s := &drystoneServer{cluster: t.cluster}
	if err := s.serve(ctx); err != nil {
		return err
	}
	if err := s.warm(ctx); err != nil {
		return err
	}
	offerJobs(t, func(ctx context.Context, name string, callers int) (jobQueue, error) {
		if err := t.findLeader(ctx, func(n *node) bool { return s.leads(ctx, n) }); err != nil {
			return jobQueue{}, err
		}
		c, err := s.newClient(ctx, t.nodes[0], client.DefaultTimeout)
		return jobQueue{
			push: func(ctx context.Context, _ int, job []byte) error {
				_, err := c.Push(ctx, name, [][]byte{job}, client.PushOptions{})
				return err
			},
			work: func(ctx context.Context, handle func([]byte)) error {
				return c.Work(ctx, []string{name}, func(_ context.Context, job *client.Job) error {
					handle(job.Value)
					return nil
				}, client.WorkOptions{Concurrency: callers})
			},
		}, err
	})
	return nil
}
