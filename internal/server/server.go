// Package server runs one node with its gateway and HTTP API in this process. It has no flags,
// signals or globals, and never ends the process, so several can run in one.
package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/events"
	"github.com/drystone-store/drystone/internal/faults"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/sockets"
	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/internal/web"
)

// Config is what a server is started with.
type Config struct {
	// Node configures the node. Its Logger and Version also apply to the API, and its HTTPListen is
	// set from HTTP or Listener.
	Node node.Config

	HTTP     string       // address to listen on for HTTP; "": the caller serves Handler
	Listener net.Listener // used, and closed, instead of HTTP when not nil

	// Hosts are the names under which browsers may call the node, besides loopback, HTTP and
	// Node.AdvertiseHTTP; with or without a scheme or port.
	Hosts []string

	// Process kills, pauses or starts the process of a node of this cluster; nil: not possible.
	Process faults.ProcessFunc

	// MemoryLow reports whether the heap has no room for more large values; nil: it always has.
	MemoryLow func() bool

	// Application describes the store or the service that the node runs.
	Application gateway.Application
	Routes      Routes
}

// Routes adds an application's own HTTP routes, beyond the operations of a service. It may be nil.
type Routes func(*web.API)

// CheckApplication panics if an operation of a service has the name of a built-in route.
func CheckApplication(app gateway.Application) {
	web.New(gateway.New(nil, gateway.Config{Application: app}), web.Config{})
}

// Server is a running node with its gateway and its protocols. It is safe for concurrent use.
type Server struct {
	node    *node.Node
	events  *events.Hub
	gateway *gateway.Gateway
	api     *web.API
	log     *slog.Logger

	address string       // of http
	http    *http.Server // nil: the caller serves the handler
	conns   *gateway.Connections

	memoryLow func() bool // see Config

	loaded chan struct{}
	end    sync.Once
	done   chan struct{}
	err    error // written before done is closed
}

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
	s := &Server{
		events: events.NewHub(c.Node.ID), address: c.Node.HTTPListen, memoryLow: c.MemoryLow,
		conns: gateway.NewConnections(sockets.Descriptors, log), log: log,
		loaded: make(chan struct{}), done: make(chan struct{}),
	}
	c.Node.Engine, c.Node.Witness = s.events.Watcher().Watch(c.Node.Engine), s.events
	if newMachine := c.Node.Machine; newMachine != nil {
		c.Node.Machine = func() statemachine.Machine { // not called before run has started to load
			m := newMachine()
			s.gateway.MachineCreated(m)
			return m
		}
	}
	var err error
	if s.node, err = node.Open(c.Node); err != nil {
		closeListener(c.Node.PeerListener)
		closeListener(listener)
		return nil, err
	}
	s.gateway = gateway.New(s.node, gateway.Config{
		Application: c.Application, Version: c.Node.Version, Events: s.events,
		MaxInflightBytes: c.Node.MaxInflight, MemoryLow: c.MemoryLow,
	})
	s.api = web.New(s.gateway, web.Config{
		Hosts:  append([]string{c.HTTP, c.Node.HTTPListen, c.Node.AdvertiseHTTP}, c.Hosts...),
		Logger: log, Routes: c.Routes, Faults: s.node, Process: c.Process,
	})
	served := make(chan error, 1)
	if listener != nil {
		s.http = web.NewServer(s.api, log)
		go func() { served <- s.http.Serve(web.Listen(listener, s.conns)) }()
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

// Gateway returns the node's request path, for calls within this process.
func (s *Server) Gateway() *gateway.Gateway { return s.gateway }

// Logger returns the node's logger.
func (s *Server) Logger() *slog.Logger { return s.log }

// Handler returns the HTTP API, for a caller with its own server. It accepts requests until Close.
func (s *Server) Handler() http.Handler { return s.api }

// Address returns where the server listens for HTTP, as host:port; "" if the caller serves the
// handler.
func (s *Server) Address() string { return s.address }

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

// healthEvery is how often the node's health is copied to its events.
const healthEvery = 250 * time.Millisecond

// run loads the data, and ends the server when a part of it fails.
func (s *Server) run(served <-chan error) {
	loaded := make(chan error, 1)
	go func() { loaded <- s.node.Load() }()
	poll := time.NewTicker(trimEvery)
	defer poll.Stop()
	health := time.NewTicker(healthEvery)
	defer health.Stop()
	for {
		select {
		case <-health.C:
			if s.memoryLow != nil {
				s.node.SetMemoryLow(s.memoryLow())
			}
			if v, err := s.node.Status(context.Background(), 0); err == nil {
				s.events.SetHealth(string(v.Health), v.Reason)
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
		case <-poll.C:
			s.conns.Trim()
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
		s.closeConnections()
		ctx, cancel := context.WithCancel(context.Background())
		cancel() // there is nothing to wait for
		// The cause is known already. This only releases the directory.
		_ = s.node.Close(ctx)
	})
}

const (
	// replyTimeout is how long Close waits for answers to reach the clients.
	replyTimeout = time.Second

	// lingerTimeout is how long a keep-alive connection may still send a request. Its response
	// closes the connection.
	lingerTimeout = 250 * time.Millisecond

	// Grace is how long Close may go on after its context has ended, unless a disk hangs.
	Grace = replyTimeout + 2*lingerTimeout
)

// ErrCutOff says that requests under way were answered before their outcome was known.
var ErrCutOff = errors.New("requests in flight were aborted at the shutdown timeout")

// Close refuses new requests, waits until those under way are answered or ctx ends, and releases
// the directory and the ports. It returns ErrCutOff if ctx ended first. Another Close waits for the
// first one.
func (s *Server) Close(ctx context.Context) (err error) {
	s.end.Do(func() {
		defer close(s.done)
		s.gateway.Drain()
		// Close the node first: it refuses new requests and answers open ones. Then the HTTP server has
		// none to wait for.
		if s.node.Close(ctx) != nil {
			err = ErrCutOff
		}
		s.linger(ctx)
		s.closeConnections()
	})
	return err
}

// linger waits briefly for keep-alive connections, whose next response closes them. Closing them at
// once would fail a request that is already in transit.
func (s *Server) linger(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lingerTimeout)
	defer cancel()
	poll := time.NewTicker(5 * time.Millisecond)
	defer poll.Stop()
	for s.conns.Usage().Open > 0 {
		select {
		case <-ctx.Done():
			return
		case <-poll.C:
		}
	}
}

// closeConnections closes the HTTP connections after the clients have read their answers. The node
// has sent all answers by now, or is about to.
func (s *Server) closeConnections() {
	if s.http == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), replyTimeout)
	defer cancel()
	if s.http.Shutdown(ctx) != nil {
		s.http.Close()
	}
}
