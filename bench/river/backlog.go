package main

import (
	"context"
	"errors"
	"time"

	"github.com/riverqueue/river"

	"github.com/drystone-store/drystone/bench/load"
)

// Clear deletes all jobs, so that River is not slowed down by the table rows of earlier benchmark
// turns.
func (n *Node) Clear(struct{}, *struct{}) error {
	return n.producers.GetExecutor().Exec(context.Background(), "TRUNCATE river_job")
}

// Enqueue inserts a backlog with one call.
func (n *Node) Enqueue(b load.Backlog, _ *struct{}) error {
	inserter, err := river.NewClient(n.producers, &river.Config{})
	if err != nil {
		return err
	}
	params := make([]river.InsertManyParams, b.Jobs)
	options := &river.InsertOpts{UniqueOpts: river.UniqueOpts{ByArgs: b.Kind == load.UniqueJobs}}
	for i, j := range b.NewJobs() {
		params[i] = river.InsertManyParams{Args: job(j), InsertOpts: options}
	}
	if b.Kind == load.UniqueJobs { // InsertManyFast would fail at a duplicate
		_, err = inserter.InsertMany(context.Background(), params)
	} else {
		_, err = inserter.InsertManyFast(context.Background(), params)
	}
	return err
}

// Drain finishes the backlog, and returns the time until all results were committed. That time
// leaves out the start and the stop of River's services.
func (n *Node) Drain(d load.Drain, elapsed *time.Duration) error {
	ctx := n.renewContext()
	handler := load.NewHandler(d)
	config := newWorkerConfig(river.QueueDefault, d.Slots, func(job) { handler.Handle() })
	config.FetchPollInterval = fetchCooldown
	// Without PollOnly, each benchmark turn would close one of the pool's warm connections.
	config.PollOnly = true
	// An elected River client runs maintenance. Each benchmark turn has a new client, and would pay
	// for a first run of that maintenance.
	config.LeaderElectionDisabled = true
	client, err := river.NewClient(n.workers, config)
	if err != nil {
		return err
	}
	completions, unsubscribe := client.SubscribeConfig(&river.SubscribeConfig{
		ChanSize: d.Jobs, Kinds: []river.EventKind{river.EventKindJobCompleted},
	})
	defer unsubscribe()
	if err := client.Start(ctx); err != nil {
		return err
	}
	began := time.Now()
	select {
	case <-handler.Finished:
	case <-ctx.Done():
		return ctx.Err()
	}
	// Stop commits the last results immediately. They would otherwise wait up to 250 ms for a timer.
	stopped := make(chan error, 1)
	go func() { stopped <- client.Stop(ctx) }()
	for range d.Jobs {
		if _, ok := <-completions; !ok {
			return errors.New("the worker has stopped before all jobs were completed")
		}
	}
	*elapsed = time.Since(began)
	if err := <-stopped; err != nil {
		return err
	}
	const count = "SELECT count(*) FROM river_job WHERE state <> 'completed'"
	var unfinished int
	if err := n.producers.GetExecutor().QueryRow(ctx, count).Scan(&unfinished); err != nil {
		return err
	}
	return handler.Check(unfinished)
}
