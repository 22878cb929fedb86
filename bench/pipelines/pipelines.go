// Package pipelines runs the producers and workers of drystone's pipelines in a process of its own,
// which the benchmark controls by RPC. It is apart from package worker, which must build with
// clients that lack EnqueueOnAck.
package pipelines

import (
	"context"
	"log"
	"sync"
	"time"

	"github.com/drystone-store/drystone/bench/library"
	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/client"
)

// Mode is the first argument of the program. The address for RPCs, the leader's address and the
// name of the first step's queue follow.
const Mode = "pipelines"

// RunIfWorker runs the program, and does not return, if args has the form that Mode describes.
// Otherwise it does nothing.
func RunIfWorker(args []string) {
	if len(args) != 4 || args[0] != Mode {
		return
	}
	control, leader, queue := args[1], args[2], args[3]
	c, err := client.New(client.Options{Endpoints: []string{leader}, Fixed: true})
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(library.Serve(control, &Node{
		first:  client.NewJobs[load.Job](c, queue),
		second: client.NewJobs[load.Job](c, queue+"-second"),
	}))
}

// Node has the methods that the benchmark calls by RPC.
type Node struct {
	library.Profiler
	first, second *client.Jobs[load.Job]
	turn          load.Turn
}

// Ping succeeds once the program has started.
func (*Node) Ping(struct{}, *struct{}) error { return nil }

// Prepare starts the given number of producers, and a worker with as many slots for each step. They
// end with the process.
func (n *Node) Prepare(producers int, _ *struct{}) (err error) {
	push := func(ctx context.Context, _ int, value []byte) error {
		_, err := n.first.Enqueue(ctx, load.Job{Value: string(value)}, client.EnqueueOptions{})
		return err
	}
	work := func(ctx context.Context, steps load.Steps) error { return n.work(ctx, steps, producers) }
	n.turn, err = load.Pipelines(context.Background(), producers, push, work, new(sync.WaitGroup))
	return err
}

// work runs both workers, until one of them ends.
func (n *Node) work(ctx context.Context, steps load.Steps, slots int) error {
	first := func(_ context.Context, value load.Job, job *client.Job) error {
		steps.First([]byte(value.Value))
		return n.second.EnqueueOnAck(job, value, client.EnqueueOptions{})
	}
	second := func(_ context.Context, value load.Job, _ *client.Job) error {
		steps.Second([]byte(value.Value))
		return nil
	}
	o := client.WorkOptions{Concurrency: slots}
	ended := make(chan error, 2)
	go func() { ended <- n.first.Work(ctx, first, o) }()
	go func() { ended <- n.second.Work(ctx, second, o) }()
	return <-ended
}

// Turn runs the prepared producers for one benchmark turn of about d (see [load.Turn]).
func (n *Node) Turn(d time.Duration, sample *load.Sample) (err error) {
	*sample, err = n.turn(d)
	return err
}
