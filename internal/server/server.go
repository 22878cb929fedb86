// Package server runs one node with its HTTP front in this process. It has no flags, signals or
// globals, and never ends the process, so several can run in one.
package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/budget"
	"github.com/drystone-store/drystone/internal/events"
	"github.com/drystone-store/drystone/internal/faults"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/internal/watch"
	"github.com/drystone-store/drystone/internal/web"
)

// Config is what a server is started with.
type Config struct {
	// Node is the node's own. Its Logger and Version are the front's, too, and its HTTPListen follows
	// from what is below.
	Node node.Config

	HTTP     string       // address to listen on for HTTP; "": the caller serves Handler
	Listener net.Listener // used, and closed, instead of HTTP when not nil

	// Hosts are the names under which browsers may call the node, besides loopback, HTTP and
	// Node.AdvertiseHTTP; with or without a scheme or port.
	Hosts []string

	// Process does something to the process of a node of this cluster; see web.Config. nil: nobody
	// can.
	Process faults.ProcessFunc

	// MemoryLow reports whether the heap has no room for more large values; nil: it always has.
	MemoryLow func() bool

	// Routes adds the application's routes to the front; nil: it has none.
	Routes func(*web.API)
}

// Server is a running node with its front. Its methods may be called from any goroutine.
type Server struct {
	node  *node.Node
	told  *events.Hub
	front *web.API
	http  *http.Server  // nil: the caller serves the handler
	conns *web.Listener // of http

	memoryLow func() bool // see Config

	loaded chan struct{}
	end    sync.Once
	done   chan struct{}
	err    error // written before done is closed
}

// The front leaves out routes whose part of a node there is not.
var (
	_ web.Administrator = (*node.Node)(nil)
	_ web.Faulty        = (*node.Node)(nil)
)

// Start opens the data directory and the ports, and returns. From then on the node answers, and
// loads its data; see Loaded. Errors are those of node.Open, and of an HTTP address that can't be
// listened on. After an error, the listeners in the config are closed.
func Start(c Config) (*Server, error) {
	if c.Node.Logger == nil {
		c.Node.Logger = slog.New(slog.DiscardHandler)
	}
	log, listener := c.Node.Logger, c.Listener
	if listener == nil && c.HTTP != "" {
		var err error
		if listener, err = net.Listen("tcp", c.HTTP); err != nil {
			closeListener(c.Node.PeerListener)
			return nil, fmt.Errorf("listen for HTTP: %w", err)
		}
	}
	c.Node.HTTPListen = ""
	if listener != nil {
		c.Node.HTTPListen = listener.Addr().String()
	}
	told := events.NewHub(c.Node.ID)
	c.Node.Engine, c.Node.Witness = told.Watcher().Watch(c.Node.Engine), told
	inFlight := budget.New(cmp.Or(c.Node.MaxInflight, web.DefaultBudgetBytes))
	changes := watch.NewHub(inFlight)
	if newMachine := c.Node.Machine; newMachine != nil {
		c.Node.Machine = func() statemachine.Machine {
			m := newMachine()
			changes.Attach(m)
			return m
		}
	}
	n, err := node.Open(c.Node)
	if err != nil {
		closeListener(c.Node.PeerListener)
		closeListener(listener)
		return nil, err
	}
	s := &Server{node: n, told: told, loaded: make(chan struct{}), done: make(chan struct{})}
	s.memoryLow = c.MemoryLow
	s.front = web.New(n, web.Config{
		Hosts:  append([]string{c.HTTP, c.Node.HTTPListen, c.Node.AdvertiseHTTP}, c.Hosts...),
		Logger: log, Version: c.Node.Version, Routes: c.Routes, Events: told, Process: c.Process,
		Budget: inFlight, MemoryLow: c.MemoryLow, Changes: changes,
	})
	served := make(chan error, 1)
	if listener != nil {
		s.http, s.conns = web.NewServer(s.front, log), web.NewListener(listener, log)
		go func() { served <- s.http.Serve(s.conns) }()
		log.Info("listening", "node", c.Node.ID, "http", "http://"+c.Node.HTTPListen,
			"peers", c.Node.PeerListen, "dir", c.Node.Dir)
	}
	go s.run(served)
	return s, nil
}

func closeListener(l net.Listener) {
	if l != nil {
		l.Close()
	}
}

// Node returns the node.
func (s *Server) Node() *node.Node { return s.node }

// Handler returns the front, for a caller who serves it himself. It takes requests until Close.
func (s *Server) Handler() http.Handler { return s.front }

// Address returns where the server listens for HTTP, as host:port; "" if the caller serves the
// handler.
func (s *Server) Address() string {
	if s.conns == nil {
		return ""
	}
	return s.conns.Addr().String()
}

// Loaded is closed once the node has loaded its data. Until then it refuses requests.
func (s *Server) Loaded() <-chan struct{} { return s.loaded }

// Done is closed when the server has ended: by Close, or by itself. Err says why.
func (s *Server) Done() <-chan struct{} { return s.done }

// Err returns why the server has ended by itself; nil while it runs, and after Close. It is a
// *LoadError, a *ListenError, or what the node failed of.
func (s *Server) Err() error {
	select {
	case <-s.done:
		return s.err
	default:
		return nil
	}
}

// LoadError says that the node could not load its data.
type LoadError struct{ Cause error }

func (e *LoadError) Error() string { return e.Cause.Error() }
func (e *LoadError) Unwrap() error { return e.Cause }

// ListenError says that no more HTTP connections are accepted.
type ListenError struct {
	Address string
	Cause   error
}

func (e *ListenError) Error() string { return "HTTP at " + e.Address + ": " + e.Cause.Error() }
func (e *ListenError) Unwrap() error { return e.Cause }

// trimEvery is how often connections are counted: the process may have fewer descriptors than
// before.
const trimEvery = time.Second

// healthEvery is how often the node's events hear how it is.
const healthEvery = 250 * time.Millisecond

// run loads the data, and ends the server when a part of it fails.
func (s *Server) run(served <-chan error) {
	loaded := make(chan error, 1)
	go func() { loaded <- s.node.Load() }()
	look := time.NewTicker(trimEvery)
	defer look.Stop()
	health := time.NewTicker(healthEvery)
	defer health.Stop()
	for {
		select {
		case <-health.C:
			if s.memoryLow != nil {
				s.node.SetMemoryLow(s.memoryLow())
			}
			if v, err := s.node.Status(context.Background(), 0); err == nil {
				s.told.SetHealth(string(v.Health), v.Reason)
			}
		case err := <-loaded:
			if err != nil {
				s.fail(&LoadError{err})
				return
			}
			close(s.loaded)
			loaded = nil
		case <-s.node.Done():
			s.fail(s.node.Err())
			return
		case err := <-served:
			s.fail(&ListenError{s.Address(), err})
			return
		case <-look.C:
			if s.conns != nil {
				s.conns.Trim()
			}
		case <-s.done:
			return
		}
	}
}

// fail ends the server, unless it has ended or is about to.
func (s *Server) fail(err error) {
	s.end.Do(func() {
		defer close(s.done)
		s.err = err
		s.hangUp()
		ctx, cancel := context.WithCancel(context.Background())
		cancel() // there is nothing to wait for
		// The cause is known already. This only releases the directory.
		_ = s.node.Close(ctx)
	})
}

const (
	// replyPatience is how long Close waits for answers to reach the clients.
	replyPatience = time.Second

	// connPatience is how long a kept connection may still send a request. Its answer says that the
	// connection ends.
	connPatience = 250 * time.Millisecond

	// Grace is how long Close may go on after its context has ended, unless a disk hangs.
	Grace = replyPatience + 2*connPatience
)

// ErrCutOff says that requests under way were answered before their outcome was known.
var ErrCutOff = errors.New("requests under way were cut off: they took too long")

// Close refuses new requests, waits until those under way are answered or ctx ends, and releases
// the directory and the ports. It returns ErrCutOff if ctx ended first. Another Close waits for the
// first one.
func (s *Server) Close(ctx context.Context) (err error) {
	s.end.Do(func() {
		defer close(s.done)
		s.front.Drain()
		// Close the node first: it refuses new requests and answers open ones. Then the HTTP server has
		// none to wait for.
		if s.node.Close(ctx) != nil {
			err = ErrCutOff
		}
		s.letGo(ctx)
		s.hangUp()
	})
	return err
}

// letGo waits a moment for kept connections. Their next answer says that the connection ends. If it
// were closed at once, a request on its way would fail.
func (s *Server) letGo(ctx context.Context) {
	if s.conns == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, connPatience)
	defer cancel()
	look := time.NewTicker(5 * time.Millisecond)
	defer look.Stop()
	for s.conns.Open() > 0 {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
	}
}

// hangUp closes the HTTP connections after the clients have read their answers. The node has sent
// all answers by now, or is about to.
func (s *Server) hangUp() {
	if s.http == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), replyPatience)
	defer cancel()
	if s.http.Shutdown(ctx) != nil {
		s.http.Close()
	}
}
