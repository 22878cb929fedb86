// Package worker runs the worker of drystone's Go client in a process of its own, which the
// benchmark controls by RPC. It uses only the API that the client had in release 0.5, so that it
// can be built with the client of an older commit.
package worker

import (
	"context"
	"encoding/json"
	"log"
	"sync"
	"time"

	"github.com/drystone-store/drystone/bench/library"
	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/client"
)

// Mode is the first argument of a worker program. The address for RPCs, the leader's address and
// the name of a queue follow.
const Mode = "worker"

// RunIfWorker runs the worker program, and does not return, if args has the form that Mode
// describes. Otherwise it does nothing.
func RunIfWorker(args []string) {
	if len(args) != 4 || args[0] != Mode {
		return
	}
	control, leader, queue := args[1], args[2], args[3]
	c, err := client.New(client.Options{Endpoints: []string{leader}, Fixed: true})
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(library.Serve(control, &Node{queue: Queue{c, queue}}))
}

// Queue is a queue of drystone, with the functions that [load.Jobs] needs.
type Queue struct {
	Client *client.Client
	Name   string
}

// Push pushes a job, and returns when it is durable.
func (q Queue) Push(ctx context.Context, _ int, job []byte) error {
	_, err := q.Client.Push(ctx, q.Name, [][]byte{job}, client.PushOptions{})
	return err
}

// Worker returns a function that runs a worker with the given number of worker slots. The worker
// passes each job to handle, until ctx ends.
func (q Queue) Worker(slots int) func(ctx context.Context, handle func(job []byte)) error {
	return func(ctx context.Context, handle func([]byte)) error {
		return q.Client.Work(ctx, []string{q.Name}, func(_ context.Context, job *client.Job) error {
			handle(job.Value)
			return nil
		}, client.WorkOptions{Concurrency: slots})
	}
}

// Node has the methods that the benchmark calls by RPC.
type Node struct {
	library.Profiler
	queue   Queue
	turn    load.Turn
	deliver load.Call
}

// Ping succeeds once the program has started.
func (*Node) Ping(struct{}, *struct{}) error { return nil }

// Prepare starts the given number of producers, and a worker with the same number of worker slots.
// They end with the process.
func (n *Node) Prepare(producers int, _ *struct{}) (err error) {
	n.turn, err = load.Jobs(context.Background(), producers, n.queue.Push, n.queue.Worker(producers),
		new(sync.WaitGroup))
	return err
}

// Turn runs the prepared producers for one benchmark turn of about d (see [load.Turn]).
func (n *Node) Turn(d time.Duration, sample *load.Sample) (err error) {
	*sample, err = n.turn(d)
	return err
}

// PrepareDeliveries starts a worker for the jobs of Deliver. It ends with the process.
func (n *Node) PrepareDeliveries(struct{}, *struct{}) error {
	n.deliver = load.Deliveries(context.Background(), n.queue.Push,
		n.queue.Worker(load.DeliveryWorkers), new(sync.WaitGroup))
	return nil
}

// Deliver pushes a job, and returns when the worker has received it.
func (n *Node) Deliver(struct{}, *struct{}) error { return n.deliver(context.Background(), 0) }

// Drain finishes the queue's backlog, and returns the time until all results were confirmed.
func (n *Node) Drain(d load.Drain, elapsed *time.Duration) error {
	ctx := context.Background()
	handler := load.NewHandler(d)
	// Decode each job as Jobs.Work does. Clients before release 0.9 do not have Jobs.Work.
	do := func(_ context.Context, job *client.Job) error {
		defer handler.Handle()
		return json.Unmarshal(job.Value, new(load.Job))
	}
	options := client.WorkOptions{Concurrency: d.Slots, Drain: handler.Finished}
	began := time.Now()
	if err := n.queue.Client.Work(ctx, []string{n.queue.Name}, do, options); err != nil {
		return err
	}
	*elapsed = time.Since(began)
	stack, _, err := n.queue.Client.GetStack(ctx, n.queue.Name, client.ReadOptions{})
	if err != nil {
		return err
	}
	return handler.Check(int(stack.Size + stack.Reserved + stack.Delayed))
}
