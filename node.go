package drystone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/httpclient"
	"github.com/drystone-store/drystone/internal/jsonvalue"
	"github.com/drystone-store/drystone/internal/node"
	op "github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/server"
	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/internal/web"
)

// Options are what a node is started with. The zero value is a cluster of one node that serves no
// port of its own.
type Options struct {
	ID  uint64 // the number of the node, from 1; 0: 1
	Dir string // its data; "": a directory named after the application and the number

	// Cluster are the addresses, as host:port, at which the nodes of the first start reach each
	// other: that of node 1 first. None: this node is alone. Later only hints are taken from it.
	Cluster []string
	// Join lets the node join a cluster that runs. Cluster are then addresses of members, and its own
	// is Peer.
	Join bool
	Peer string // where other nodes reach this one; "": its place in Cluster

	HTTP string // address to serve at, as host:port; "": nowhere, see Node.ServeHTTP
	URL  string // where clients reach it: host:port, or a URL with a path; "": at HTTP

	Log *slog.Logger // nil: nothing is logged

	// Flags are any others of `serve`, written as on the command line: "--heartbeat=20ms".
	// `drystone serve --help` lists them.
	Flags []string
}

// Node is a member of a cluster, in this process. It calls operations as a client does, without a
// network between, and so does everything that is mounted on it.
type Node struct {
	server  *server.Server
	calls   *client.Client
	alive   context.Context // until the node ends, or is about to
	stop    context.CancelFunc
	closing atomic.Bool   // it takes no more calls
	worked  chan struct{} // closed once what is done beside the node has ended,
	failed  error         // of this, or nil
}

var _ Caller = (*Node)(nil)

// Start runs a node in this process, and returns once it has loaded its data. It has no flags,
// signals or globals, so several can run in one process. The error says what is wrong with the
// options, or with the data.
func (a *App[S]) Start(o Options) (*Node, error) {
	a.mustSave()
	panicked := newReports()
	n, err := start(a.name, &o, func() statemachine.Machine {
		m := a.machine()
		m.log, m.reports = o.Log, panicked
		return m
	}, a.routes(panicked))
	if err != nil {
		return nil, err
	}
	select {
	case <-n.server.Loaded():
	case <-n.server.Done():
		return nil, fmt.Errorf("%s cannot start: %w", a.name, n.server.Err())
	}
	n.beside(func(ctx context.Context) error { return a.work(ctx, n, panicked) })
	return n, nil
}

// beside runs what is done beside the node, until the context ends. An error ends the node.
func (n *Node) beside(work func(context.Context) error) {
	go func() {
		n.failed = work(n.alive)
		close(n.worked)
		if n.failed != nil {
			n.Close()
		}
	}()
}

// work does what is done beside a node that has loaded its data, until ctx ends. It returns the
// first error of a worker.
func (a *App[S]) work(ctx context.Context, n *Node, panicked *reports) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var working sync.WaitGroup
	working.Go(func() { a.tell(ctx, n, panicked) })
	working.Go(func() { n.compares(ctx, a.compares) })
	for _, worker := range a.workers {
		working.Go(func() {
			if err := worker(ctx, n); err != nil && ctx.Err() == nil {
				stop(fmt.Errorf("a worker of %s: %w", a.name, err))
			}
		})
	}
	working.Wait()
	if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
		return cause
	}
	return nil
}

// start runs a node with any machine. It returns before the node has loaded its data.
func start(
	name string, o *Options, machine func() statemachine.Machine, routes func(*web.API),
) (*Node, error) {
	c, err := o.config(name)
	if err != nil {
		return nil, err
	}
	c.Machine = machine
	s, err := server.Start(server.Config{Node: c, HTTP: o.HTTP, Routes: routes})
	if err != nil {
		return nil, fmt.Errorf("%s cannot start: %w", name, err)
	}
	return nodeOf(s)
}

func nodeOf(s *server.Server) (n *Node, err error) {
	n = &Node{server: s, worked: make(chan struct{})}
	n.alive, n.stop = context.WithCancel(context.Background())
	go func() {
		<-s.Done()
		n.stop()
	}()
	n.calls, err = client.New(client.Options{
		Endpoints: []string{"localhost"}, Fixed: true, HTTP: httpclient.InProcess(inProcess{n}),
	})
	return n, err
}

// config checks the options, and fills in what was left out.
func (o *Options) config(name string) (c node.Config, err error) {
	if o.ID == 0 {
		o.ID = 1
	}
	if o.Dir == "" {
		o.Dir = name + "-" + strconv.FormatUint(o.ID, 10)
	}
	c = node.Config{
		ID: o.ID, Dir: o.Dir, PeerListen: o.Peer, AdvertiseHTTP: o.URL, Logger: o.Log, Version: name,
	}
	for i, address := range o.Cluster {
		switch _, port, err := net.SplitHostPort(address); {
		case err != nil:
			return c, fmt.Errorf("address %d of Options.Cluster is %q; it has those at which the nodes "+
				"reach each other, as host:port", i+1, address)
		case port != "0" && slices.Contains(o.Cluster[:i], address):
			return c, fmt.Errorf("%s stands twice in Options.Cluster, which has an address for each node",
				address)
		}
	}
	if o.Join {
		c.Join = o.Cluster
		return c, o.set(name, &c)
	}
	if len(o.Cluster) == 0 {
		o.Cluster = []string{"127.0.0.1:0"}
	}
	if o.ID > uint64(len(o.Cluster)) {
		return c, fmt.Errorf("node %d is not among the %d of Options.Cluster", o.ID, len(o.Cluster))
	}
	c.Cluster = map[uint64]string{}
	for i, address := range o.Cluster {
		c.Cluster[uint64(i+1)] = address
	}
	if c.PeerListen == "" {
		c.PeerListen = o.Cluster[o.ID-1]
	}
	return c, o.set(name, &c)
}

// set sets what Flags say.
func (o *Options) set(name string, c *node.Config) error {
	app := command.App{Name: name}
	return app.Tune(c, o.HTTP, o.Flags)
}

// routes returns what adds the operations to the front of a node, whose machine reports to r.
func (a *App[S]) routes(r *reports) func(*web.API) {
	return func(front *web.API) {
		front.Upgraded(func() api.Application {
			return api.Application{
				State: int(r.version.Load()), Program: a.version(), Lacks: r.lacks.Load().(string),
				Held: r.held.Load(),
			}
		})
		a.addTo(front, r)
	}
}

// addTo adds the operations to the front of a node.
func (a *App[S]) addTo(front *web.API, r *reports) {
	front.Describe(func() []byte { return fmt.Appendf(nil, `{"info": {"title": %q}}`, a.name) })
	front.Program(a.name)
	front.Say(a.words)
	front.Newer(newer)
	for _, o := range a.operations {
		front.AddCall(op.Description{
			Name: o.name, Summary: o.help, Read: o.read, Waits: o.ready != nil,
			Input: jsonvalue.Schema(o.in), Output: jsonvalue.Schema(o.out),
			ParseInput: func(body []byte) ([]byte, error) {
				in := o.input.New()
				if err := jsonvalue.Read(body, in); err != nil {
					return nil, err
				}
				return o.encode(in), nil
			},
			Admit: a.admitter(o, r), FormatResult: answerOf,
		})
	}
	front.AddRoute(holdCall)
}

// beginPatience is how long a new cluster waits for all members to tell of their programs. As
// often, a node looks whether the members have changed, which may let its release begin.
const beginPatience = 2 * time.Second

// tell has the log know what this node's program knows, and what panics here.
func (a *App[S]) tell(ctx context.Context, n *Node, reports *reports) {
	now, _ := n.server.Node().Status(ctx, 0) // it waits for nothing
	n.tell(ctx, a.program(now.NodeID).command())
	late := time.Tick(beginPatience)
	for {
		for _, t := range reports.take() {
			n.tell(ctx, panicked{t, now.NodeID}.command())
		}
		select {
		case <-ctx.Done():
			return
		case <-reports.more:
		case <-late:
			n.tell(ctx, []byte{beginsRelease})
		}
	}
}

// tell puts a command into the log, unless the state has it already.
func (n *Node) tell(ctx context.Context, told []byte) {
	for ctx.Err() == nil {
		once, end := context.WithTimeout(ctx, 10*time.Second)
		known := n.server.Node().Query(once, told, api.ReadOptions{})
		if known.Code == "" && len(known.Reply) > 0 && known.Reply[0] == 1 {
			end()
			return
		}
		done := false
		if known.Code == "" { // a release that is too old for the log does not come so far
			res, _ := n.server.Node().Do(once, api.Request{Kind: api.MachineCommand, Command: told})
			done = res.Outcome == api.Applied
		}
		if end(); done {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// Write calls an operation that changes the state, by its name. It waits for the answer as long as
// ctx allows, and 10 seconds at most, but for WriteWhen.
func (n *Node) Write(ctx context.Context, operation string, in, out any) error {
	return n.calls.Write(ctx, operation, in, out)
}

// Read calls an operation that changes nothing, by its name.
func (n *Node) Read(ctx context.Context, operation string, in, out any) error {
	return n.calls.Read(ctx, operation, in, out)
}

// With returns a Caller with options: a key that makes repeats safe, how old a read may be.
func (n *Node) With(o client.CallOptions) Caller { return n.calls.With(o) }

// ServeHTTP answers the operations at /v1/NAME, and whatever else a node has, such as /v1/status.
// Mount it in a server of your own with http.StripPrefix.
func (n *Node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.server.Handler().ServeHTTP(w, r)
}

// Wait returns when the node has ended: nil after Close, or why it ended by itself.
func (n *Node) Wait() error {
	<-n.server.Done()
	select {
	case <-n.worked:
		return cmp.Or(n.server.Err(), n.failed)
	default: // a worker goes on, though its context has ended
		return n.server.Err()
	}
}

// closePatience is how long Close waits for workers and for requests that are under way.
const closePatience = 10 * time.Second

// Close answers the requests under way, and ends the node and its workers. The data stays.
func (n *Node) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closePatience)
	defer cancel()
	n.stop()
	select {
	case <-n.worked:
	case <-ctx.Done():
	}
	n.closing.Store(true)
	return n.server.Close(ctx)
}

// answerOf makes the answer to a caller of the machine's reply.
func answerOf(reply []byte) ([]byte, *op.Refusal) {
	if len(reply) > 0 && reply[0] == hasResult {
		return reply[1:], nil
	}
	return nil, readRefusal(reply)
}
