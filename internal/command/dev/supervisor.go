package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/base/logqueue"
	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/bind"
	"github.com/drystone-store/drystone/internal/command/devlayout"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/httpclient"
	"github.com/drystone-store/drystone/internal/protocol/faultlease"
	"github.com/drystone-store/drystone/internal/protocol/idempotency"
)

// Options are the flags of `dev`.
type Options struct {
	Dir       string
	Nodes     int // 0 keeps an existing cluster's size; a new cluster gets 3 nodes
	Ports     devlayout.Ports
	Engine    string   // "" keeps an existing cluster's engine; a new cluster gets native
	Reset     bool     // delete the existing cluster's data before starting
	Record    string   // file to record the cluster's events to; "" records nothing
	NodeFlags []string // extra flags for every node's `serve` command

	InsecureBind bool // the HTTP and RESP ports listen on all interfaces
}

// supervisor runs the nodes of a cluster as child processes.
type supervisor struct {
	program Program
	dir     string // absolute path of the cluster's directory
	layout  *devlayout.Layout
	nodes   []*node
	resp    map[uint64]string // each node's address for the Redis protocol, by node ID
	console io.Writer         // output for the user; writes never block, even on a suspended terminal

	insecureBind bool // see Options

	down        chan struct{} // closed by `dev down`
	downOnce    sync.Once
	startFailed chan error        // receives an error if all nodes exit during startup
	keys        idempotency.Table // deduplicates retried actions, such as a kill, by idempotency key
	leases      *faultlease.Timers
}

// Run runs a cluster until this process receives a signal or `dev down` is run. Once the cluster
// serves requests, Run calls ready with the banner to print. The nodes' warnings go to stderr.
func (p Program) Run(o Options, stderr io.Writer, ready func(banner string)) error {
	dir, err := createDir(o.Dir)
	if err != nil {
		return err
	}
	unlock, err := p.lock(dir)
	if err != nil {
		return err
	}
	defer unlock()
	layout, err := p.prepareLayout(dir, o)
	if err != nil {
		return err
	}
	defer logqueue.IgnoreSIGPIPE()()
	console := logqueue.NewWriter(p.Name, stderr, func(dropped int) []byte {
		return fmt.Appendf(nil, "%s of output dropped, because writing to standard error blocked or "+
			"failed\n", words.Plural(dropped, "line"))
	})
	defer console.Close()
	if n := len(layout.Nodes); n%2 == 0 {
		fmt.Fprintln(console, "warning:", words.EvenClusterWarning(n))
	}
	s := &supervisor{
		program: p, dir: dir, layout: layout, console: console, down: make(chan struct{}),
		startFailed: make(chan error, 1), insecureBind: o.InsecureBind,
	}
	s.leases = faultlease.NewTimers(s.undoLease)
	return s.run(o, ready)
}

// prepareLayout returns the layout with which to start the cluster, from the options and the layout
// stored in dir. If o.Reset is set, it deletes the cluster's data; the deleted cluster's size,
// ports and engine still apply unless the options override them.
func (p Program) prepareLayout(dir string, o Options) (*devlayout.Layout, error) {
	old, err := devlayout.Read(dir)
	if o.Reset {
		if old != nil {
			o.Nodes, o.Engine = cmp.Or(o.Nodes, len(old.Nodes)), cmp.Or(o.Engine, old.Engine)
			o.Ports.Base, o.Ports.Step = cmp.Or(o.Ports.Base, old.Base), cmp.Or(o.Ports.Step, old.Step)
		}
		old, err = nil, devlayout.RemoveCluster(dir)
	}
	if err != nil {
		return nil, err
	}
	layout, err := devlayout.Plan(dir, o.Nodes, o.Ports, p.DevBasePort(), old)
	if err != nil {
		return nil, err
	}
	return layout, layout.ChooseEngine(dir, o.Engine, old)
}

func (s *supervisor) run(o Options, ready func(string)) error {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGHUP, os.Interrupt)
	defer signal.Stop(signals)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	if err := s.probePorts(ctx); err != nil {
		return err
	}
	s.findRESPPorts(o.NodeFlags)
	control, err := listenControl(s.dir)
	if err != nil {
		return err
	}
	defer control.Close()
	s.layout.PID = os.Getpid()
	if err := s.layout.Write(s.dir); err != nil {
		return err
	}
	starter := process.NewStarter()
	for _, spec := range s.layout.Nodes {
		n := &node{
			program: s.program, spec: spec, clusterDir: s.dir, starter: starter, console: s.console,
			args: s.serveArgs(spec, o.NodeFlags),
		}
		s.nodes = append(s.nodes, n)
		if err := n.start(); err != nil {
			return errors.Join(err, s.stopAll(nil))
		}
	}
	stopRecording, err := s.startRecording(o.Record)
	if err != nil {
		return errors.Join(err, s.stopAll(nil))
	}
	go s.serveControl(control)
	go s.awaitReady(ctx, ready)

	var startErr error
	select {
	case <-s.down:
	case <-signals:
	case startErr = <-s.startFailed:
	}
	cancel()
	fmt.Fprintln(s.console, "stopping all nodes; their data is kept in", s.dir)
	err = errors.Join(s.stopAll(signals), stopRecording())
	s.layout.PID = 0
	return errors.Join(startErr, err, s.layout.Write(s.dir))
}

// probePorts returns an error if any node's peer or HTTP port is in use, so that the conflict is
// reported before any node starts.
func (s *supervisor) probePorts(ctx context.Context) error {
	notify := func(message string) { fmt.Fprintln(s.console, message) }
	for _, spec := range s.layout.Nodes {
		for _, p := range []struct{ purpose, address string }{
			{fmt.Sprintf("peers of node %d", spec.ID), spec.Peer},
			{fmt.Sprintf("HTTP of node %d", spec.ID), s.listenAddress(spec.HTTP)},
		} {
			l, err := bind.Listen(ctx, p.purpose, p.address, notify)
			if err != nil {
				return s.layout.SuggestBasePort(err)
			}
			l.Close()
		}
	}
	return nil
}

// findRESPPorts fills s.resp: each node serves the Redis protocol on the port after its HTTP port,
// unless that port is in use. It assigns no ports if nodeFlags already contains --resp.
func (s *supervisor) findRESPPorts(nodeFlags []string) {
	s.resp = map[uint64]string{}
	if s.program.RESP == nil || slices.ContainsFunc(nodeFlags, func(flag string) bool {
		return flag == "--resp" || strings.HasPrefix(flag, "--resp=")
	}) {
		return
	}
	for _, spec := range s.layout.Nodes {
		address := s.layout.RESPAddress(spec)
		if address == "" {
			continue
		}
		l, err := net.Listen("tcp", s.listenAddress(address))
		if err != nil {
			fmt.Fprintf(s.console, "warning: %s is in use, so node %d does not serve the Redis protocol\n",
				address, spec.ID)
			continue
		}
		l.Close()
		s.resp[spec.ID] = address
	}
}

// listenAddress returns the address on which a node listens for clients, given its loopback
// address. With --insecure-bind that is the same port on all interfaces.
func (s *supervisor) listenAddress(address string) string {
	if !s.insecureBind {
		return address
	}
	_, port, _ := net.SplitHostPort(address)
	return net.JoinHostPort("0.0.0.0", port)
}

// serveArgs returns the command line of a node. The node advertises loopback addresses even with
// --insecure-bind. If it runs in a container, they work both inside the container and on its host,
// provided that the host publishes the ports under the same numbers.
func (s *supervisor) serveArgs(spec devlayout.NodeSpec, extra []string) []string {
	args := []string{
		"serve", "--id", strconv.FormatUint(spec.ID, 10), "--cluster", s.layout.ClusterFlag(),
		"--peer", spec.Peer, "--http", s.listenAddress(spec.HTTP), "--dir", spec.Dir,
		"--engine", s.layout.Engine, "--enable-faults", "--dev", s.dir,
	}
	if s.insecureBind {
		args = append(args, "--insecure-bind", "--advertise-http", spec.HTTP)
	}
	if address := s.resp[spec.ID]; address != "" {
		args = append(args, "--resp", s.listenAddress(address), "--resp-if-free")
		if s.insecureBind {
			args = append(args, "--advertise-resp", address)
		}
	}
	return append(args, extra...)
}

// stopAll stops all nodes gracefully. If a signal such as a second Ctrl-C arrives meanwhile, it
// kills the nodes that are still running.
func (s *supervisor) stopAll(signals <-chan os.Signal) error {
	var wg sync.WaitGroup
	errs := make([]error, len(s.nodes))
	for i, n := range s.nodes {
		wg.Go(func() {
			n.actionMu.Lock()
			defer n.actionMu.Unlock()
			n.lease = "" // or its end would start the node again
			if n.alive() {
				errs[i] = n.terminate(stateStopped)
			}
		})
	}
	stopped := make(chan struct{})
	go func() {
		wg.Wait()
		close(stopped)
	}()
	select {
	case <-stopped:
	case <-signals:
		for _, n := range s.nodes {
			n.mu.Lock()
			if n.aliveLocked() {
				// The goroutine started above for this node waits for its process to exit, and
				// reports any error.
				_ = n.process.Signal(syscall.SIGKILL)
			}
			n.mu.Unlock()
		}
		<-stopped
	}
	return errors.Join(errs...)
}

// awaitReady calls ready with the banner once there is a leader and the nodes have caught up. If
// all nodes exit before that, it sends the error to s.startFailed.
func (s *supervisor) awaitReady(ctx context.Context, ready func(string)) {
	start := time.Now()
	poll := time.NewTicker(10 * time.Millisecond)
	defer poll.Stop()
	warned := false
	for {
		for _, n := range s.nodes {
			if n.ready(ctx) {
				var wg sync.WaitGroup
				for _, other := range s.nodes {
					// An error means that the node has exited, which onExit reports.
					wg.Go(func() { _ = other.awaitCatchUp(ctx) })
				}
				if wg.Wait(); ctx.Err() != nil {
					return
				}
				ready(s.banner(time.Since(start), s.firstMemberURL(ctx, n.spec.URL())))
				return
			}
		}
		if err := s.startError(); err != nil {
			s.startFailed <- err
			return
		}
		if !warned && time.Since(start) > 10*time.Second {
			warned = true
			fmt.Fprintf(s.console, "no leader after 10 s; check the nodes with `drystone dev status%s`, "+
				"or read their logs in %s\n", s.program.dirFlag(s.dir), s.dir)
		}
		select {
		case <-ctx.Done():
			return
		case <-poll.C:
		}
	}
}

// startError returns nil unless all nodes have exited on their own. In that case it returns an
// error that includes the message that the first node printed.
func (s *supervisor) startError() error {
	for _, n := range s.nodes {
		if n.info().State != stateExited {
			return nil
		}
	}
	n := s.nodes[0]
	n.mu.Lock()
	defer n.mu.Unlock()
	f := failure.New("all nodes exited during startup (%s)", n.detail)
	if len(n.exitLines) > 0 {
		f.Text = fmt.Sprintf("all nodes exited during startup; node %d printed:\n  %s", n.spec.ID,
			strings.Join(n.exitLines, "\n  "))
	}
	return f.WithNext("See its log: %s", n.spec.Log)
}

// firstMemberURL returns the URL of the first node that has not been removed from the cluster. It
// asks the node at readyURL for the members, and returns readyURL if that fails.
func (s *supervisor) firstMemberURL(ctx context.Context, readyURL string) string {
	status, err := httpclient.Status(ctx, readyURL, anonymous)
	if err != nil {
		return readyURL
	}
	for _, n := range s.nodes {
		sameID := func(m api.MemberStatus) bool { return m.ID == n.spec.ID }
		if slices.ContainsFunc(status.Members, sameID) {
			return n.spec.URL()
		}
	}
	return readyURL
}
