// Command river runs the producers and workers of River for the benchmark, which controls it by
// RPC. It also runs the producers and workers of drystone's outbox. It is a module of its own, so
// that the other programs build without River and pgx.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/rpc"
	"os"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"github.com/drystone-store/drystone/bench/load"
)

// fetchCooldown and fetchPollInterval are shorter than River's defaults, as in River's own
// benchmark. With the default cooldown of 100 ms between fetches, a producer in a closed loop would
// finish only ten jobs a second.
const (
	fetchCooldown     = time.Millisecond // the minimum that River allows
	fetchPollInterval = 20 * time.Millisecond
	slots             = 256
	poolConnections   = 16
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("this program is a part of the benchmark; run: make bench-peers")
	}
	control, url := os.Args[1], os.Args[2]
	node := &Node{producerPool: openPool(url), workerPool: openPool(url), stop: func() {}}
	node.producers = riverpgxv5.New(node.producerPool)
	node.workers = riverpgxv5.New(node.workerPool)
	if err := rpc.Register(node); err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp", control)
	if err != nil {
		log.Fatal(err)
	}
	rpc.Accept(listener)
}

// openPool returns a pool, which connects at its first use.
func openPool(url string) *pgxpool.Pool {
	url += fmt.Sprint("&pool_max_conns=", poolConnections)
	pool, err := pgxpool.New(context.Background(), url)
	if err != nil {
		log.Fatal(err)
	}
	return pool
}

// Node has the methods that the benchmark calls by RPC.
type Node struct {
	producerPool, workerPool *pgxpool.Pool
	producers, workers       *riverpgxv5.Driver // River's drivers for producerPool and workerPool

	queues  int
	turn    load.Turn
	running sync.WaitGroup

	mu   sync.Mutex // guards stop, since Stop may be called while Prepare hangs
	stop func()
}

// job is the argument of a job.
type job load.Job

// Kind implements river.JobArgs.
func (job) Kind() string { return "job" }

// Migrate creates River's tables. It fails while the database is starting.
func (n *Node) Migrate(struct{}, *struct{}) error {
	migrator, err := rivermigrate.New(n.producers, nil)
	if err == nil {
		_, err = migrator.Migrate(context.Background(), rivermigrate.DirectionUp, nil)
	}
	return err
}

// Prepare starts the given number of producers, and the workers, on a new queue.
func (n *Node) Prepare(producers int, _ *struct{}) error {
	queue := n.nextQueue()
	inserter, err := n.newInserter()
	if err != nil {
		return err
	}
	push := func(ctx context.Context, _ int, value []byte) error {
		_, err := inserter.Insert(ctx, job{Value: string(value)}, &river.InsertOpts{Queue: queue})
		return err
	}
	work := func(ctx context.Context, handle func([]byte)) error { return n.work(ctx, queue, handle) }
	n.turn, err = load.Jobs(n.renewContext(), producers, push, work, &n.running)
	return err
}

// newInserter returns a client for producers. It has FetchCooldown too, because there that limits
// how often the client notifies the workers of new jobs.
func (n *Node) newInserter() (*river.Client[pgx.Tx], error) {
	return river.NewClient(n.producers, &river.Config{FetchCooldown: fetchCooldown})
}

func (n *Node) nextQueue() string {
	n.queues++
	return fmt.Sprint("jobs", n.queues)
}

// renewContext returns a context that the next call of Stop cancels.
func (n *Node) renewContext() (ctx context.Context) {
	n.mu.Lock()
	defer n.mu.Unlock()
	ctx, n.stop = context.WithCancel(context.Background())
	return ctx
}

// newWorkerConfig returns the configuration of a client that passes the jobs of a queue to handle.
func newWorkerConfig(queue string, slots int, handle func(job)) *river.Config {
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(_ context.Context, j *river.Job[job]) error {
		handle(j.Args)
		return nil
	}))
	return &river.Config{
		FetchCooldown: fetchCooldown, FetchPollInterval: fetchPollInterval, Workers: workers,
		Queues: map[string]river.QueueConfig{queue: {MaxWorkers: slots}},
		Logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})),
	}
}

// work runs the workers of a queue until ctx ends.
func (n *Node) work(ctx context.Context, queue string, handle func([]byte)) error {
	return n.runClient(ctx, newWorkerConfig(queue, slots, func(j job) { handle([]byte(j.Value)) }))
}

// runClient runs the workers of a configuration until ctx ends.
func (n *Node) runClient(ctx context.Context, config *river.Config) error {
	client, err := river.NewClient(n.workers, config)
	if err != nil {
		return err
	}
	if err := client.Start(ctx); err != nil {
		return err
	}
	<-client.Stopped()
	return errors.New("the workers have stopped")
}

// Turn runs the prepared producers for one benchmark turn of about d (see [load.Turn]).
func (n *Node) Turn(d time.Duration, sample *load.Sample) (err error) {
	*sample, err = n.turn(d)
	return err
}

// Stop stops the producers, and waits for the workers.
func (n *Node) Stop(struct{}, *struct{}) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stop()
	n.running.Wait()
	return nil
}
