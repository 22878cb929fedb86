package storeresp

import (
	"context"
	"crypto/rand"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/gateway/budget"
	"github.com/drystone-store/drystone/internal/protocol/pubsub"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/sentinel"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/stats"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Server serves the Redis port of a node, and its sentinel port. It is safe for concurrent use.
type Server struct {
	server.Port
	cursors cursors
	scripts scriptCache
	kept    *budget.Budget // for memory that clients can hold for long; see memory.go
	hub     *pubsub.Hub
	returns returns
	pauses  pauses

	runID   string
	stats   *stats.Counters
	slow    stats.SlowLog
	refused *stats.LimitLog

	stopping   atomic.Bool     // the node is stopping, and holds back new pops (stop.go)
	parking    context.Context // ends when the connections that wait in park must close
	endParking func()
	running    context.Context // ends with Shutdown
	shutDown   func()

	closing  atomic.Bool
	blocked  atomic.Int64 // connections in a blocking command
	warnedAt atomic.Int64 // when warn last logged, in Unix nanoseconds

	sentinel     *sentinel.Sentinel
	wasAsked     atomic.Bool  // a client has asked this node for the master
	failedOverAt atomic.Int64 // when failOver last closed connections, in Unix nanoseconds

	authFailures gateway.AuthFailures

	mu        sync.Mutex
	listeners []net.Listener
	conns     map[*client]struct{}
	lastID    int64
	open      sync.WaitGroup // counts the goroutines of conns
}

// New returns a server that does not listen yet. Call it before the node loads its data.
func New(port server.Port) server.Protocol {
	s := &Server{
		Port: port, kept: budget.New(shares.RedisState.Of(port.Gateway.MaxInflightBytes())),
		conns: map[*client]struct{}{}, hub: pubsub.NewHub(port.Gateway.Budget()),
	}
	s.runID = redis.DigestOf([]byte(rand.Text()))
	s.stats = stats.NewCounters(allCommands)
	s.refused = stats.NewLimitLog(port.Warnings)
	s.returns.ready = make(chan struct{}, 1)
	s.parking, s.endParking = context.WithCancel(context.Background())
	s.running, s.shutDown = context.WithCancel(context.Background())
	s.sentinel = sentinel.New(s.running, sentinel.Node{
		Status: s.status, Leadership: port.Leadership, Wait: port.Wait, IsLeaving: s.isLeaving,
		HasClients: s.hasClients, HasWritesInFlight: s.hasWritesInFlight,
	})
	port.Gateway.OnNewMachine(s.listenTo)
	return s
}

// Serve accepts connections until l fails, and closes l. l must come from
// gateway.Connections.Listen. After Stop or Shutdown, Serve returns nil.
func (s *Server) Serve(l net.Listener) error {
	go s.watchForOutages(s.running.Done())
	go s.returnItems(s.running)
	go s.sentinel.Watch()
	return s.accept(l, false)
}

func (s *Server) accept(l net.Listener, onlySentinel bool) error {
	defer l.Close()
	s.mu.Lock()
	s.listeners = append(s.listeners, l)
	s.mu.Unlock()
	for !s.closing.Load() {
		socket, err := l.Accept()
		if err == nil {
			s.add(socket.(*gateway.Conn), onlySentinel)
		} else if !s.closing.Load() {
			return err
		}
	}
	return nil
}

func (s *Server) add(socket *gateway.Conn, onlySentinel bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing.Load() {
		socket.Close()
		return
	}
	s.lastID++
	c := newConn(s, socket, s.lastID)
	c.onlySentinel = onlySentinel
	c.askedSentinel.Store(onlySentinel)
	s.conns[c.client] = struct{}{}
	s.open.Go(func() {
		c.serve()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, c.client)
	})
}

// connections returns the open connections, oldest first.
func (s *Server) connections() []*client {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Keys(s.conns), func(a, b *client) int { return int(a.id - b.id) })
}

func (s *Server) status() api.Status {
	status, _ := s.Gateway.LocalStatus()
	return status
}

func (s *Server) isLeaving() bool { return s.stopping.Load() || s.Gateway.IsDraining() }

func (s *Server) hasClients() bool { return s.count().open > 0 }

type connectionCount struct{ open, accepted int64 }

func (s *Server) count() connectionCount {
	s.mu.Lock()
	defer s.mu.Unlock()
	return connectionCount{int64(len(s.conns)), s.lastID}
}

// Shutdown closes the listeners, and closes each connection once it has answered the commands that
// it has read. When ctx ends, it closes the remaining connections at once.
func (s *Server) Shutdown(ctx context.Context) {
	s.closeListeners()
	s.endParking()
	s.shutDown()
	conns := s.connections()
	for _, c := range conns {
		c.socket.interrupt()
	}
	defer context.AfterFunc(ctx, func() {
		for _, c := range conns {
			c.socket.Close()
		}
	})()
	if s.open.Wait(); !s.returns.isIdle() {
		s.Log.Warn("the node stops before it could put back popped items that reached no client",
			"bytes", s.returns.bytes.Load(), "unresolved_requests", s.returns.following.Load())
	}
}

func (s *Server) closeListeners() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closing.Store(true)
	for _, l := range s.listeners {
		l.Close()
	}
}

// warnEvery is the minimum time between two warnings about clients.
const warnEvery = 10 * time.Second

// warn logs a warning that a client has caused, unless one was logged recently.
func (s *Server) warn(message string, attributes ...any) {
	now, last := time.Now().UnixNano(), s.warnedAt.Load()
	if now-last >= int64(warnEvery) && s.warnedAt.CompareAndSwap(last, now) {
		s.Log.Warn(message, attributes...)
	}
}
