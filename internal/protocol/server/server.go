// Package server runs one node with its gateway and HTTP API in this process. It does not parse
// flags, handle signals, keep global state or exit, so one process can run several servers.
//
// # Goroutines
//
// [Server.Close] or a failure stops all goroutines of a server. They do the following:
//
//   - Load and supervise the node, and serve HTTP with one goroutine for each connection
//     (server.go: Start).
//   - Reload and renew the certificate files (server.go: Start), and try a connection to each peer
//     after a change (peercheck.go: checkPeers).
//   - Serve the Redis port, with one goroutine for each connection (resp.go: serveRESP).
//   - Reload the tokens file when its content changes (tokens.go: follow).
//   - Run the tasks of the routes, such as the sampling of queues (server.go: Start).
//   - Poll the size of the heap (heap.go: watchHeap).
package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/gateway/metrics"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/node/events"
	"github.com/drystone-store/drystone/internal/node/memory"
	"github.com/drystone-store/drystone/internal/node/sockets"
	"github.com/drystone-store/drystone/internal/node/transport"
	"github.com/drystone-store/drystone/internal/protocol/faultlease"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/http1"
)

// Config configures a Server.
type Config struct {
	// Node configures the node. The HTTP API uses the same Logger and Version. Start overwrites
	// Node.HTTPListen with the address that the server listens on.
	Node node.Config

	// HTTP is the address to listen on. If it is empty and Listener is nil, the server does not
	// listen, and the caller serves Server.Handler itself.
	HTTP string
	// Listener, if not nil, is used instead of listening on HTTP. The server closes it.
	Listener net.Listener

	// Hosts are additional host names that the node accepts in a request's Host header. Each may have
	// a scheme or port. Loopback and the addresses in HTTP and Node.AdvertiseHTTP are always
	// accepted.
	Hosts []string

	// Tokens is the path of the tokens file. If it is empty, callers are not authenticated.
	Tokens string
	// TLS names the node's certificate files. With the zero value, neither port has TLS.
	TLS certs.Files
	// AllowPlain lets the ports that have TLS serve plain connections too, and serves a request
	// without a known token as if Tokens were empty.
	AllowPlain bool
	// RestrictMounted limits the callers of Server.Handler; see web.Config.RestrictMounted.
	RestrictMounted bool

	// Supervisor kills, pauses or starts the process of a node of this cluster, for fault injection.
	// If it is nil, requests for such faults are refused.
	Supervisor faultlease.Supervisor

	// WarnOfFlags, if not nil, adds the warnings about the node's flags to its status. It is called
	// concurrently.
	WarnOfFlags func(*api.Status)

	// FitCollector fits Go's garbage collector to the process's memory while the server runs. Set it
	// only if the process is nothing but this node.
	FitCollector bool
	// Profiles serves the profiles of the process over HTTP. Like FitCollector, it is not for a node
	// inside another program.
	Profiles bool

	// Embedded means that the node runs inside another program. Most of the heap may then be that
	// program's (health.Heap.Shared), and the server stops when the node is removed from its cluster.
	Embedded bool

	// Backup configures the continuous backup. There is none if its Folder is empty.
	Backup backup.Options

	// Application describes the store or the service that the node runs.
	Application gateway.Application
	Routes      Routes

	// QueueMetrics has the prefixes of the queues that get their own metrics. It requires Queues.
	QueueMetrics []string
	Queues       *QueueListing

	// RESP, if not nil, is the listener of the Redis protocol, and NewRESP returns its server. The
	// port has the TLS and the tokens of the HTTP port. The server closes the listener.
	RESP    net.Listener
	NewRESP func(Port) Protocol
	// Sentinel, if not nil, is like RESP for a port that is only a sentinel. It requires RESP.
	Sentinel net.Listener
	// RESPWait, if not 0, is how long its commands wait in an outage, in place of an error. Users get
	// DefaultRESPWait.
	RESPWait time.Duration
	// RESPRepliesEarly is true if clients may time out before RESPWait, and resend their commands. A
	// write that is not idempotent then gets an error first. It requires a RESPWait of over 6 s.
	RESPRepliesEarly bool
}

// Routes registers custom HTTP routes, such as those of the built-in store. A service's operations
// get their routes without it. It may be nil.
type Routes func(*web.API)

// CheckApplication panics if an operation of a service has the name of a built-in route.
func CheckApplication(app gateway.Application) {
	web.New(gateway.New(nil, gateway.Config{Application: app}), web.Config{})
}

// Server is a running node with its gateway and HTTP API. It is safe for concurrent use.
type Server struct {
	node    *node.Node
	events  *events.Hub
	gateway *gateway.Gateway
	api     *web.API
	log     *slog.Logger

	warnings *warning.Board
	metrics  *metrics.Metrics
	queues   *queueReader
	keyring  *certs.Keyring // nil without TLS

	backup *backup.Continuous // nil without Config.Backup

	address string        // where the HTTP server listens
	http    *http1.Server // nil if the caller serves Handler itself
	resp    Protocol      // nil without Config.RESP
	conns   *gateway.Connections

	heapBytes     atomic.Uint64 // live, at the last poll
	maxHeapBytes  atomic.Int64  // see health.Heap.MaxLive
	plainCommands atomic.Uint64 // of resp, that only Config.AllowPlain has let in

	loaded chan struct{}
	end    sync.Once
	done   chan struct{}
	err    error // written before done is closed
}

// Start opens the data directory and the ports, and returns while the node loads its data in the
// background; see Loaded. It fails if node.Open fails or if it cannot listen on the HTTP address.
// After an error, the listeners in the config are closed.
func Start(c Config) (*Server, error) {
	if c.Node.Logger == nil {
		c.Node.Logger = slog.New(slog.DiscardHandler)
	}
	log, listener := c.Node.Logger, c.Listener
	if listener == nil && c.HTTP != "" {
		var err error
		if listener, err = net.Listen("tcp", c.HTTP); err != nil {
			closeListener(transport.AdaptListener(c.Node.PeerListener))
			closeListener(c.RESP)
			closeListener(c.Sentinel)
			return nil, fmt.Errorf("listen for HTTP: %w", err)
		}
	}
	c.Node.Service, c.Node.HTTPListen = c.Application.DataName(), addressOf(listener)
	c.Node.AdvertiseRESP = cmp.Or(c.Node.AdvertiseRESP, addressOf(c.RESP))
	c.Node.AdvertiseSentinel = cmp.Or(c.Node.AdvertiseSentinel, addressOf(c.Sentinel))
	s := &Server{
		events: events.NewHub(c.Node.ID), address: c.Node.HTTPListen,
		conns: gateway.NewConnections(sockets.Descriptors, log), log: log,
		warnings: warning.NewBoard(log),
		loaded:   make(chan struct{}), done: make(chan struct{}),
	}
	s.metrics, s.queues = metrics.New(s.sample), newQueueReader(s, &c)
	c.Node.ObserveFsync, c.Node.ObserveSnapshot = s.metrics.ObserveFsync, s.metrics.ObserveSnapshot
	watcher := s.events.Watcher()
	watcher.TickLength = c.Node.Tick()
	c.Node.Engine, c.Node.Witness = watcher.Watch(c.Node.Engine), s.events
	c.Node.ObserveState = s.events.Stacks.Observe
	c.Node.ObserveID = s.events.SetNode
	if newMachine := c.Node.Machine; newMachine != nil {
		c.Node.Machine = func() statemachine.Machine { // first called by Load, when s.gateway is set
			m := newMachine()
			s.gateway.MachineCreated(m)
			return m
		}
	}
	if c.RESP != nil { // first called after Load, when s.resp is set
		c.Node.PrepareTransfer = func() bool { return s.resp.PrepareTransfer() }
	}
	if c.Backup.Folder != "" {
		c.Node.BackupQueue = backup.NewQueue()
		c.Node.FindBackup = func() string { return s.findFormerBackup(&c) }
	}
	var tokens *tokensFile
	err := s.openKeyring(&c)
	if err == nil {
		tokens, err = s.loadTokens(&c)
	}
	if err == nil {
		s.node, err = node.Open(c.Node)
	}
	if err != nil {
		closeListener(transport.AdaptListener(c.Node.PeerListener))
		closeListener(listener)
		closeListener(c.RESP)
		closeListener(c.Sentinel)
		return nil, err
	}
	s.gateway = gateway.New(s.node, gateway.Config{
		Application: c.Application, Version: c.Node.Version, Events: s.events, Freeze: s.freeze,
		Observe:          s.metrics.ObserveRequest,
		MaxInflightBytes: c.Node.MaxInflight, Warnings: s.warnings, WarnOfFlags: c.WarnOfFlags,
		MemoryBytes: c.Node.MemoryBytes, AtQuota: s.node.AtQuota, HeapFull: s.node.HeapFull,
		Spool: s.node.Spool,
	})
	s.conns.FitMemory(c.Node.MemoryBytes, s.keyring != nil)
	tokens.follow(s.done)
	ownAddresses := []string{c.HTTP, c.Node.HTTPListen, c.Node.AdvertiseHTTP}
	s.api = web.New(s.gateway, web.Config{
		Hosts:     slices.Concat(ownAddresses, c.candidateAddresses(), c.Hosts),
		Resources: s.resources,
		Logger:    log, Routes: c.Routes, Faults: s.node, Supervisor: c.Supervisor,
		Metrics: s.scrape, Profiles: c.Profiles,
		Others: s.otherNodes(), AllowPlain: c.AllowPlain, TLSOnly: c.requiresTLS(),
		HasTokens: c.Tokens != "", AnyPeerAddress: c.Node.Dial != nil,
		RestrictMounted: c.RestrictMounted,
	})
	s.declareRequests()
	s.startBackup(&c)
	served := make(chan error, 3)
	if c.RESP != nil { // first, because the metrics read s.resp
		s.serveRESP(&c, served)
	}
	if listener != nil {
		s.http = web.NewServer(s.api, s.api.IsHot, log)
		listener, scheme := s.listenHTTP(listener)
		go func() { served <- &ListenError{s.address, s.http.Serve(listener)} }()
		log.Info("listening", "node", s.node.ID(), "http", scheme+"://"+c.Node.HTTPListen,
			"peers", c.Node.PeerListen, "dir", c.Node.Dir)
	}
	if s.keyring != nil {
		go s.keyring.Run(s.done)
	}
	if c.Node.PeerSecurity != nil {
		go s.checkPeers()
	}
	if len(c.QueueMetrics) > 0 {
		go s.queues.poll()
	}
	for _, task := range s.api.Tasks() {
		go task(s.done)
	}
	go s.watchHeap(memory.NewGuard(c.FitCollector), c.Embedded)
	go s.run(served, c.Embedded)
	return s, nil
}

func closeListener(l net.Listener) {
	if l != nil {
		l.Close()
	}
}

// Node returns the node.
func (s *Server) Node() *node.Node { return s.node }

// Gateway returns the node's gateway, through which this process can send requests without HTTP.
func (s *Server) Gateway() *gateway.Gateway { return s.gateway }

// Logger returns the node's logger.
func (s *Server) Logger() *slog.Logger { return s.log }

// Handler returns the HTTP API, for a caller that mounts it in its own http.Server. It accepts
// requests until Close is called.
func (s *Server) Handler() *web.API { return s.api }

// Address returns the host:port on which the server listens for HTTP, or "" if it does not listen
// because the caller serves Handler itself.
func (s *Server) Address() string { return s.address }

// Loaded is closed once the node has loaded its data. Until then it refuses requests.
func (s *Server) Loaded() <-chan struct{} { return s.loaded }

// Done returns a channel that is closed when the server has stopped, after Close or after a
// failure. Err returns the failure.
func (s *Server) Done() <-chan struct{} { return s.done }

// Err returns the failure that stopped the server: a *LoadError, a *ListenError, or the node's
// fatal error or removal. It returns nil while the server runs, and if Close stopped it.
func (s *Server) Err() error {
	select {
	case <-s.done:
		return s.err
	default:
		return nil
	}
}

// LoadError means that the node could not load its data.
type LoadError struct{ Cause error }

func (e *LoadError) Error() string { return e.Cause.Error() }
func (e *LoadError) Unwrap() error { return e.Cause }

// ListenError means that a listener for clients has failed, and accepts no more connections.
type ListenError struct {
	Address string
	Cause   error
}

func (e *ListenError) Error() string {
	return "accept connections on " + e.Address + ": " + e.Cause.Error()
}
func (e *ListenError) Unwrap() error { return e.Cause }

// trimEvery is how often the server closes connections above its limit. The limit depends on the
// process's file descriptor limit, which can be lowered while it runs.
const trimEvery = time.Second

// healthEvery is how often the server polls the node's health, to publish it in the event stream
// and to log new warnings. The gateway detects a pause of the process by the same ticks.
const healthEvery = 250 * time.Millisecond

// run loads the node's data, and does periodic work until the server stops. It stops the server if
// loading, the node or the HTTP listener fails, and with stopIfRemoved after the node's removal.
func (s *Server) run(served <-chan error, stopIfRemoved bool) {
	var left <-chan struct{} // set after the load, so that a removed node starts and then stops
	loaded := make(chan error, 1)
	go func() { loaded <- s.node.Load() }()
	poll := time.NewTicker(trimEvery)
	defer poll.Stop()
	health := time.NewTicker(healthEvery)
	defer health.Stop()
	for {
		select {
		case <-health.C:
			v, ok := s.gateway.FullStatus()
			s.gateway.Tick(v.Settings.RequestRetentionMs)
			if ok {
				s.events.SetHealth(string(v.Health), v.Reason, answeringButUnavailable(&v))
			}
		case err := <-loaded:
			if err != nil {
				s.fail(&LoadError{err})
				return
			}
			close(s.loaded)
			loaded = nil
			if stopIfRemoved {
				left = s.node.Left()
			}
		case <-left:
			s.fail(s.node.Removal())
			return
		case <-s.node.Done():
			s.fail(s.node.Err())
			return
		case err := <-served:
			s.fail(err)
			return
		case <-poll.C:
			s.conns.Trim()
		case <-s.done:
			return
		}
	}
}

// answeringButUnavailable returns the voters that follow this leader, but would not help a write.
func answeringButUnavailable(s *api.Status) (ids []uint64) {
	for _, m := range s.Members {
		if a := m.Availability; a != "" && a != api.VoterAvailable && a != api.VoterSilent {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// fail stops the server with an error. It does nothing if Close or fail was called before.
func (s *Server) fail(err error) {
	s.end.Do(func() {
		defer close(s.done)
		s.err = err
		s.closeConnections()
		ctx, cancel := context.WithCancel(context.Background())
		cancel() // do not wait for requests in flight
		// Close only has to release the data directory. Its error would add nothing to s.err.
		_ = s.node.Close(ctx)
		s.stopBackup()
	})
}

const (
	// replyTimeout is how long Close waits for responses to reach the clients.
	replyTimeout = time.Second

	// lingerTimeout is how long Close keeps idle keep-alive connections open, in case a request is
	// already in transit. The response to such a request closes its connection.
	lingerTimeout = 250 * time.Millisecond

	// Grace is the longest that Close can take after its context has ended, unless a disk hangs.
	Grace = replyTimeout + 2*lingerTimeout
)

// ErrCutOff means that Close aborted requests in flight before their outcome was known.
var ErrCutOff = errors.New("requests in flight were aborted at the shutdown timeout")

// Close refuses new requests, waits until the requests in flight have finished or ctx ends, and
// releases the data directory and the ports. It returns ErrCutOff if ctx ended first. A second call
// waits for the first to finish.
func (s *Server) Close(ctx context.Context) (err error) {
	s.end.Do(func() {
		defer close(s.done)
		if s.resp != nil {
			s.resp.Stop(ctx)
		}
		s.gateway.Drain()
		// Close the node first, which completes or aborts every request in flight. The HTTP server's
		// shutdown then has no blocked handlers to wait for.
		if s.node.Close(ctx) != nil {
			err = ErrCutOff
		}
		s.stopBackup()
		s.linger(ctx)
		s.closeConnections()
	})
	return err
}

// linger waits up to lingerTimeout for keep-alive connections to close, which each does after its
// next response. Closing them at once would reset a request that is already in transit.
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

// closeConnections shuts down the protocols, and gives clients up to replyTimeout to read their
// responses. The node must have stopped or be stopping, so that no handler is still waiting for it.
func (s *Server) closeConnections() {
	ctx, cancel := context.WithTimeout(context.Background(), replyTimeout)
	defer cancel()
	var others sync.WaitGroup
	defer others.Wait()
	if s.resp != nil {
		others.Go(func() { s.resp.Shutdown(ctx) })
	}
	if s.http != nil && s.http.Shutdown(ctx) != nil {
		s.http.Close()
	}
}
