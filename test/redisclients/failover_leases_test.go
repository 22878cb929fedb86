package redisclients

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/drystone-store/drystone/client"
)

// drystoneLibraries adds the workers that use drystone's own leases, and so cannot run on Redis.
// Its order is that of the tables.
var drystoneLibraries = slices.Concat([]jobLibrary{{
	name: "drystone's queue", start: startOwnJobs, concurrency: 4, hasLeases: true,
	backlog: []any{"own"}, stack: "own",
}, {
	name: "the Python package", start: startPackageJobs, concurrency: 2, hasLeases: true,
	backlog: []any{"python"}, stack: "python",
}}, jobLibraries, []jobLibrary{{
	name: "Sidekiq with the fetcher", start: startFetcherJobs, concurrency: 8, hasLeases: true,
	backlog: []any{"queue:default", "retry"}, stack: "queue:default",
}}, listLibraries[len(jobLibraries):])

func (r *jobTrial) endpoints() []string { return r.broker.(drystoneBroker).cluster.URLs() }

// newClient returns a Go client with the default options. The caller must close it.
func (r *jobTrial) newClient() *client.Client {
	access := r.broker.server(0)
	options := client.Options{Endpoints: r.endpoints(), Token: access.token, TLS: access.tls}
	return must(client.New(options))
}

func (r *jobTrial) stackHasJobs(name string) (bool, error) {
	c := r.newClient()
	defer c.Close()
	stack, _, err := c.GetStack(r.t.Context(), name, client.ReadOptions{})
	if errors.Is(err, client.ErrNoSuchStack) {
		return false, nil
	}
	return stack.Size+stack.Reserved+stack.Delayed > 0, err
}

func startOwnJobs(r *jobTrial, q *jobQueue) {
	ctx := r.t.Context()
	producer, worker := r.newClient(), r.newClient()
	var running sync.WaitGroup
	r.t.Cleanup(func() {
		running.Wait()
		producer.Close()
		worker.Close()
	})
	run := func(_ context.Context, job int, _ *client.Job) error {
		q.runJob(job)
		return nil
	}
	running.Go(func() {
		err := client.NewJobs[int](worker, q.stack).Work(ctx, run, client.WorkOptions{
			Concurrency: q.concurrency,
			OnError:     func(err error) { r.t.Logf("%s: %v", q.name, err) },
		})
		if ctx.Err() == nil {
			q.recordExit(false)
			r.t.Errorf("%s: Work has returned %v", q.name, err)
		}
	})
	jobs := client.NewJobs[int](producer, q.stack)
	q.enqueue = func(job int) {
		running.Go(func() {
			if _, err := jobs.Enqueue(ctx, job, client.EnqueueOptions{}); err != nil {
				q.record("failed", job)
			} else {
				q.record("acknowledged", job)
			}
		})
	}
}

// clientEnvironment returns the variables with which a program reaches the HTTP API.
func (r *jobTrial) clientEnvironment() []string {
	access := r.broker.server(0)
	return []string{"DRYSTONE_ENDPOINTS=" + strings.Join(r.endpoints(), ","),
		"DRYSTONE_TOKEN=" + access.token, "DRYSTONE_CA=" + access.ca}
}

func startPackageJobs(r *jobTrial, q *jobQueue) {
	environment := append(r.clientEnvironment(), "PYTHONDONTWRITEBYTECODE=1",
		"PYTHONPATH="+must(filepath.Abs("../../clients/python/src")))
	jobProgram{debianPython, "failover_package.py", q.concurrency}.startWith(r, q, environment...)
}

func startFetcherJobs(r *jobTrial, q *jobQueue) {
	environment := append(r.clientEnvironment(),
		"FETCHER="+must(filepath.Abs("../../clients/sidekiq/lease_fetch.rb")))
	jobProgram{"/usr/bin/ruby", "failover_sidekiq.rb", 1}.startWith(r, q, environment...)
}
