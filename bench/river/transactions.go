package main

import (
	"context"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/riverqueue/river"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/outbox"
)

const (
	createOrders = `CREATE TABLE IF NOT EXISTS orders (id bigserial PRIMARY KEY, producer integer)`
	insertOrder  = `INSERT INTO orders (producer) VALUES ($1)`
)

// transactionalQueue is a queue whose jobs are enqueued in a transaction.
type transactionalQueue struct {
	enqueue func(ctx context.Context, tx pgx.Tx, value []byte) error
	work    func(ctx context.Context, handle func(job []byte)) error
}

// PrepareTransactions starts producers and their workers. A producer inserts a row into the table
// orders, and enqueues a job, in one transaction.
func (n *Node) PrepareTransactions(t load.Transactions, _ *struct{}) error {
	ctx := n.renewContext()
	if _, err := n.producerPool.Exec(ctx, createOrders); err != nil {
		return err
	}
	q, err := n.openQueue(ctx, t)
	if err != nil {
		return err
	}
	push := func(ctx context.Context, producer int, value []byte) error {
		return pgx.BeginFunc(ctx, n.producerPool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, insertOrder, producer); err != nil {
				return err
			}
			return q.enqueue(ctx, tx, value)
		})
	}
	if t.Producers == 1 {
		n.turn, err = load.Jobs(ctx, t.Producers, push, q.work, &n.running)
	} else {
		n.turn = load.JobStream(ctx, t.Producers, push, q.work, &n.running)
	}
	return err
}

// openQueue returns a new queue of River, or of drystone if t has a leader.
func (n *Node) openQueue(ctx context.Context, t load.Transactions) (transactionalQueue, error) {
	if t.Leader != "" {
		return n.openOutbox(ctx, t)
	}
	queue := n.nextQueue()
	inserter, err := n.newInserter()
	return transactionalQueue{
		enqueue: func(ctx context.Context, tx pgx.Tx, value []byte) error {
			_, err := inserter.InsertTx(ctx, tx, job{Value: string(value)}, &river.InsertOpts{Queue: queue})
			return err
		},
		work: func(ctx context.Context, handle func([]byte)) error { return n.work(ctx, queue, handle) },
	}, err
}

// openOutbox returns a queue of drystone that is filled through the outbox. Its work function also
// runs a relay, unless that is remote.
func (n *Node) openOutbox(ctx context.Context, t load.Transactions) (transactionalQueue, error) {
	c, err := n.connectOutbox(ctx, t.Leader)
	if err != nil {
		return transactionalQueue{}, err
	}
	jobs := client.NewJobs[load.Job](c, n.nextQueue())
	return transactionalQueue{
		enqueue: func(ctx context.Context, tx pgx.Tx, value []byte) error {
			job := load.Job{Value: string(value)}
			return outbox.Enqueue(ctx, tx.Exec, jobs, job, client.EnqueueOptions{})
		},
		work: func(ctx context.Context, handle func([]byte)) error {
			defer c.Close()
			ctx, stopRelay := context.WithCancel(ctx)
			var relay sync.WaitGroup
			defer relay.Wait()
			defer stopRelay()
			if !t.IsRelayRemote {
				relay.Go(func() { n.relay(ctx, c) })
			}
			do := func(_ context.Context, j load.Job, _ *client.Job) error {
				handle([]byte(j.Value))
				return nil
			}
			return jobs.Work(ctx, do, client.WorkOptions{Concurrency: slots})
		},
	}, nil
}

// StartRelay starts a relay for the producers of another process. It runs until Stop.
func (n *Node) StartRelay(leader string, _ *struct{}) error {
	ctx := n.renewContext()
	c, err := n.connectOutbox(ctx, leader)
	if err != nil {
		return err
	}
	n.running.Go(func() {
		defer c.Close()
		n.relay(ctx, c)
	})
	return nil
}

// connectOutbox creates the outbox's table, and returns a client of the leader.
func (n *Node) connectOutbox(ctx context.Context, leader string) (*client.Client, error) {
	if _, err := n.producerPool.Exec(ctx, outbox.Schema); err != nil {
		return nil, err
	}
	return client.New(client.Options{Endpoints: []string{leader}, Fixed: true})
}

// relay runs a relay with the default settings, until ctx ends.
func (n *Node) relay(ctx context.Context, c *client.Client) {
	outbox.Relay{DB: stdlib.OpenDBFromPool(n.workerPool), Client: c}.Run(ctx)
}
