package drystone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/logqueue"
	op "github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node/httpclient"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/service/application"
)

// Node is a cluster member that runs in this process. It is a [Caller] that needs no network
// connection, and an http.Handler. It is safe for concurrent use.
//
// A call waits until the deadline of its context, however distant, or for 10 seconds if the context
// has none. Meanwhile it is retried after errors that may pass, such as a missing leader or a full
// quota. The retries never apply a write twice.
//
// An operation, or the loop of a [Log], may call Status. A call that waits for the node would
// deadlock there, so it fails at once with the code "reentrant_call".
type Node struct {
	server  *server.Server
	calls   *client.Client
	loop    *loop       // nil unless the node is that of a Log
	closing atomic.Bool // set when the node accepts no more calls

	running   context.Context // canceled when the node stops, begins to close, or is removed
	cancel    context.CancelFunc
	workDone  chan struct{} // closed when the background work has returned
	workError error         // the error of the background work; valid once workDone is closed
}

var _ Caller = (*Node)(nil)

// closeTimeout limits how long Close waits for workers and for requests in flight.
const closeTimeout = 10 * time.Second

// Start starts a node in this process, and returns once the node has loaded its data. It does not
// wait for a leader. It returns an error if the options are invalid, or if the node cannot listen
// or cannot open its data.
//
// Start reads no command line, handles no signals and changes no global state, so one process can
// run several nodes. Call [Node.Close] to stop the node.
func (a *App[S]) Start(o Options) (*Node, error) {
	app := application.Of(a)
	instance := app.NewInstance()
	newMachine := func() statemachine.Machine { return instance.NewMachine(o.Log) }
	n, err := start(app.Name, &o, newMachine, describe(instance))
	if err != nil {
		return nil, err
	}
	select {
	case <-n.server.Loaded():
	case <-n.server.Done():
		if n.server.Node().Removal() == nil { // Wait reports a removal
			return nil, fmt.Errorf("%s cannot start: %w", app.Name, n.server.Err())
		}
	}
	n.runInBackground(func(ctx context.Context) error { return a.runWorkers(ctx, n, instance) })
	return n, nil
}

// Write calls the named write with the input in, and decodes its result into out unless out is nil.
// It waits until the deadline of ctx, or for 10 seconds if ctx has none. A non-nil error is an
// [*Error]. [Operation.Call] is the type-safe form.
func (n *Node) Write(ctx context.Context, operation string, in, out any) error {
	return n.calls.Write(ctx, operation, in, out)
}

// Read is like [Node.Write], for an operation that does not change the state.
func (n *Node) Read(ctx context.Context, operation string, in, out any) error {
	return n.calls.Read(ctx, operation, in, out)
}

// With returns a Caller that applies o to its calls, such as an idempotency key that makes retries
// safe, or a bound on the staleness of reads.
func (n *Node) With(o client.CallOptions) Caller { return n.calls.With(o) }

// ServeHTTP serves the operations at /v1/NAME, and the routes that every node has, such as
// /v1/status. To mount the node below a path in your own server, wrap it in http.StripPrefix.
//
// Without --tokens or --insecure-bind in Options.Flags, every request gets only the role write,
// even on loopback. It can then call every operation, but cannot take a backup or change the
// members or the settings. At the node of a [Log], it gets only the role read, and so cannot
// propose commands. An operator uses a token, the port of Options.HTTP, or the methods of Node.
func (n *Node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.server.Handler().ServeHTTP(w, r)
}

// Wait blocks until the node has stopped. It returns nil after [Node.Close], and otherwise the
// error that stopped the node, such as a disk failure, a worker's error, the error of [Entry.Fail],
// or its removal from the cluster ([ErrRemoved]). A removed node stops again at once after each
// start. Under the serve command it cancels its workers too, but keeps running as "quarantined".
func (n *Node) Wait() error {
	<-n.server.Done()
	if n.loop != nil && n.loop.failure.Load() != nil {
		return *n.loop.failure.Load()
	}
	select {
	case <-n.workDone:
		return cmp.Or(n.server.Err(), n.workError)
	default: // a worker is still running, although its context is canceled
		return n.server.Err()
	}
}

// Close stops the workers, finishes the requests in flight, and stops the node. It waits up to 10
// seconds for the workers and the requests. The data directory is kept.
//
// Afterwards calls fail with [ErrClosed], and [Node.Status] shows no leader.
func (n *Node) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	n.cancel()
	select {
	case <-n.workDone:
	case <-ctx.Done():
	}
	n.closing.Store(true)
	return n.server.Close(ctx)
}

// runInBackground runs work in a goroutine, with a context that is canceled when the node stops.
// If work returns an error, the node is closed.
func (n *Node) runInBackground(work func(context.Context) error) {
	go func() {
		n.workError = work(n.running)
		close(n.workDone)
		if n.workError != nil {
			n.Close()
		}
	}()
}

// runWorkers runs the framework's background tasks (Instance.Run) and the workers added with
// App.Go, until ctx is canceled, a worker fails, or the node is removed. It returns the first error
// of a worker. n must have loaded its data.
func (a *App[S]) runWorkers(ctx context.Context, n *Node, instance *application.Instance) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(n.running, func() { cancel(nil) })()
	// The framework's tasks outlast the workers, whose last writes may panic and need a report.
	background, endBackground := context.WithCancel(context.WithoutCancel(ctx))
	var tasks, workers sync.WaitGroup
	tasks.Go(func() { instance.Run(background, n.server.Node()) })
	tasks.Go(func() {
		select {
		case <-n.server.Done(): // a worker may never return
			endBackground()
		case <-background.Done():
		}
	})
	for _, worker := range a.workers {
		workers.Go(func() {
			if err := runWorker(ctx, n, instance, worker); err != nil && ctx.Err() == nil {
				cancel(fmt.Errorf("a worker of %s: %w", instance.App.Name, err))
			}
		})
	}
	<-ctx.Done()
	workers.Wait()
	endBackground()
	tasks.Wait()
	if n.server.Node().Removal() == nil { // a removed node may keep running
		n.server.Gateway().Drain()
		instance.CompareAtStop(n.server.Node())
	}
	if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
		return cause
	}
	return nil
}

// runWorker runs a worker, and returns its error. A worker that fails while the node's replay
// differs runs again once the node serves calls. Its error must not stop the node, because an
// operator needs a running node to accept the replay, and a majority to take a backup.
func runWorker(
	ctx context.Context, n *Node, instance *application.Instance,
	worker func(context.Context, *Node) error,
) error {
	for {
		err := worker(ctx, n)
		if err == nil || ctx.Err() != nil || !instance.ReplayDiffers() {
			return err
		}
		n.server.Logger().Warn("a worker has failed while the node's replay differs; it runs again "+
			"when the node serves calls", "error", err)
		if !instance.AwaitValidState(ctx) {
			return nil
		}
	}
}

// start starts a node with any state machine. It returns before the node has loaded its data.
func start(
	name string, o *Options, newMachine func() statemachine.Machine, app gateway.Application,
	adjust ...func(*server.Config),
) (*Node, error) {
	if o.Log == nil {
		o.Log = slog.New(logqueue.MinLevel(slog.Default().Handler(), slog.LevelWarn))
	}
	o.Log = slog.New(logqueue.NonBlocking(o.Log.Handler()))
	plan, err := o.plan(name, app)
	if err != nil {
		o.closeListener()
		return nil, err
	}
	c := plan.Config
	c.Node.Machine = newMachine
	c.Embedded = true
	for _, f := range adjust {
		f(&c)
	}
	s, err := server.Start(c)
	if err != nil {
		return nil, fmt.Errorf("%s cannot start: %w", name, err)
	}
	return newNode(s)
}

func newNode(s *server.Server) (n *Node, err error) {
	n = &Node{server: s, workDone: make(chan struct{})}
	n.running, n.cancel = context.WithCancel(context.Background())
	go func() {
		select {
		case <-s.Done():
		case <-s.Node().Left():
		}
		n.cancel()
	}()
	n.calls, err = client.New(client.Options{
		Endpoints: []string{"localhost"}, Fixed: true,
		Local: inProcess{n}, HTTP: httpclient.InProcess(inProcess{n}),
	})
	return n, err
}

// describe returns the description of a service for the gateway and the command line.
func describe(instance *application.Instance) gateway.Application {
	return gateway.Application{
		Name: instance.App.Name, Operations: instance.Operations(),
		Settings:      []*op.Description{&application.HoldUpgrades, instance.AcceptReplay()},
		FormatCommand: application.OperationName, Status: instance.Status,
		InNewerRelease: application.RefuseIfNewer,
	}
}
