package http1

import (
	"context"
	"log"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Server serves one listener. Set all its exported fields before calling Serve. A field that also
// exists in http.Server has the same meaning as there.
type Server struct {
	Handler http.Handler
	// Accepts reports whether the connection loop may serve a request. It may return true only if
	// Handler, for that request, fulfils the duties listed in the package comment. It must not read
	// the body.
	Accepts func(*http.Request) bool

	ConnContext func(context.Context, net.Conn) context.Context
	// OnIdle is called while no handler runs on a connection: when it is new, when the head of a
	// request has arrived, and after each response.
	OnIdle func(net.Conn)

	ReadHeaderTimeout time.Duration
	IdleTimeout       time.Duration
	MaxHeaderBytes    int
	ErrorLog          *log.Logger

	fallback http.Server // serves the requests that are not plain
	handover *handoverListener

	closing  atomic.Bool // changed only under mu
	mu       sync.Mutex
	listener net.Listener
	conns    map[*conn]struct{} // including those that net/http is serving
	open     sync.WaitGroup     // counts the connections in conns
}

// Serve accepts connections until l fails, and closes l. After Shutdown or Close it returns
// http.ErrServerClosed.
func (s *Server) Serve(l net.Listener) error {
	defer l.Close()
	if !s.start(l) {
		return http.ErrServerClosed
	}
	for {
		socket, err := l.Accept()
		switch {
		case err == nil:
			s.add(socket)
		case s.closing.Load():
			return http.ErrServerClosed
		default:
			return err
		}
	}
}

// start starts net/http's server. It returns false if s is closed.
func (s *Server) start(l net.Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing.Load() {
		return false
	}
	s.listener, s.conns = l, map[*conn]struct{}{}
	s.startFallback(l.Addr())
	return true
}

// add starts to serve a new connection.
func (s *Server) add(socket net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing.Load() {
		socket.Close()
		return
	}
	c := newConn(s, socket)
	s.conns[c] = struct{}{}
	s.open.Add(1)
	s.OnIdle(socket)
	go c.run(nil)
}

func (s *Server) remove(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.conns[c]; ok {
		delete(s.conns, c)
		s.open.Done()
	}
}

// stopAccepting closes the listener, and returns the open connections.
func (s *Server) stopAccepting() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closing.Swap(true) && s.listener != nil {
		s.listener.Close()
	}
	return slices.Collect(maps.Keys(s.conns))
}

// Shutdown closes the listener and the idle connections, and waits until the others have sent their
// responses. If ctx ends first, it returns ctx's error, and the caller should call Close.
func (s *Server) Shutdown(ctx context.Context) error {
	for _, c := range s.stopAccepting() {
		if c.idle.CompareAndSwap(true, false) {
			c.end()
		}
	}
	if err := s.fallback.Shutdown(ctx); err != nil {
		return err
	}
	closed := make(chan struct{})
	go func() {
		s.open.Wait()
		close(closed)
	}()
	select {
	case <-closed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close closes the listener and all connections. It does not wait for handlers.
func (s *Server) Close() error {
	for _, c := range s.stopAccepting() {
		c.close()
	}
	return s.fallback.Close()
}
