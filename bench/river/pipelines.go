package main

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"

	"github.com/drystone-store/drystone/bench/load"
)

// firstStep is the argument of a pipeline's first job. Its second job has the type job.
type firstStep load.Job

// Kind implements river.JobArgs.
func (firstStep) Kind() string { return "first" }

// PreparePipelines starts the given number of producers, and the workers of both steps, on new
// queues.
func (n *Node) PreparePipelines(producers int, _ *struct{}) error {
	first, second := n.nextQueue(), n.nextQueue()
	inserter, err := n.newInserter()
	if err != nil {
		return err
	}
	push := func(ctx context.Context, _ int, value []byte) error {
		_, err := inserter.Insert(ctx, firstStep{Value: string(value)}, &river.InsertOpts{Queue: first})
		return err
	}
	work := func(ctx context.Context, steps load.Steps) error {
		config := newWorkerConfig(second, slots, func(j job) { steps.Second([]byte(j.Value)) })
		config.Queues[first] = river.QueueConfig{MaxWorkers: slots}
		river.AddWorker(config.Workers, river.WorkFunc(
			func(ctx context.Context, j *river.Job[firstStep]) error {
				steps.First([]byte(j.Args.Value))
				return completeAndInsert(ctx, n.workerPool, j, second)
			}))
		return n.runClient(ctx, config)
	}
	n.turn, err = load.Pipelines(n.renewContext(), producers, push, work, &n.running)
	return err
}

// completeAndInsert completes a first job, and inserts its second job into a queue, in one
// transaction.
func completeAndInsert(
	ctx context.Context, pool *pgxpool.Pool, j *river.Job[firstStep], queue string,
) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if _, err := river.JobCompleteTx[*riverpgxv5.Driver](ctx, tx, j); err != nil {
			return err
		}
		client := river.ClientFromContext[pgx.Tx](ctx)
		_, err := client.InsertTx(ctx, tx, job(j.Args), &river.InsertOpts{Queue: queue})
		return err
	})
}
