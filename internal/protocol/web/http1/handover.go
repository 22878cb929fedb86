package http1

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"
)

type lentConnKey struct{}

// startFallback starts the server of net/http, which gets its connections from conn.handOver.
func (s *Server) startFallback(address net.Addr) {
	s.handover = newHandoverListener(address)
	f := &s.fallback
	f.Handler = http.HandlerFunc(s.serveFallback)
	f.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		return s.ConnContext(context.WithValue(ctx, lentConnKey{}, c), c.(*lentConn).Conn)
	}
	f.ConnState = func(c net.Conn, state http.ConnState) {
		if state != http.StateHijacked {
			s.OnIdle(c.(*lentConn).Conn)
		}
	}
	f.ReadHeaderTimeout, f.IdleTimeout = s.ReadHeaderTimeout, s.IdleTimeout
	f.MaxHeaderBytes, f.ErrorLog = s.MaxHeaderBytes, s.ErrorLog
	f.DisableGeneralOptionsHandler = true // the handler gets "OPTIONS *" like any other request
	go f.Serve(s.handover)
}

// handOver passes the connection to net/http, which reads the next request from its first byte. It
// returns false if the server is closed.
func (c *conn) handOver() bool {
	// Start the timeout for the head, except for the connection's first request, whose timeout has
	// been running since the connection opened.
	if c.lastMethod != "" {
		c.socket.SetReadDeadline(time.Now().Add(c.server.ReadHeaderTimeout))
	}
	select {
	case c.server.handover.conns <- &lentConn{Conn: c.socket, conn: c}:
		return true
	case <-c.server.handover.open.Done():
		return false
	}
}

// serveFallback serves a request that net/http has parsed. If the connection loop can serve the
// request, the loop takes the connection back. The exception is the first request after a handover,
// which the loop has just declined.
func (s *Server) serveFallback(w http.ResponseWriter, r *http.Request) {
	lent := r.Context().Value(lentConnKey{}).(*lentConn)
	if !lent.hasServed.Swap(true) || !isSimple(r) || !s.Accepts(r) {
		s.Handler.ServeHTTP(w, r)
		return
	}
	c := lent.conn
	_, hijacked, err := http.NewResponseController(w).Hijack()
	if err != nil {
		c.close()
		return
	}
	c.source.unread = slices.Concat(buffered(hijacked.Reader), buffered(c.in), c.source.unread)
	c.in.Reset(&c.source)
	c.run(r.WithContext(&c.ctx))
}

func buffered(r *bufio.Reader) []byte {
	b, _ := r.Peek(r.Buffered())
	return b
}

// source is the input of a connection: first the bytes that net/http has read ahead, and then the
// socket.
type source struct {
	unread []byte
	socket net.Conn
}

func (s *source) Read(p []byte) (int, error) {
	if len(s.unread) == 0 {
		return s.socket.Read(p)
	}
	n := copy(p, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}

// lentConn is the net.Conn that net/http uses after the connection loop has handed a connection
// over.
type lentConn struct {
	net.Conn
	conn      *conn
	hasServed atomic.Bool // net/http has passed a request to the handler
}

func (l *lentConn) Read(p []byte) (int, error) { return l.conn.in.Read(p) }
func (l *lentConn) CloseWrite() error          { return l.conn.closeWrite() }
func (l *lentConn) Close() error               { return l.conn.end() }

// SetReadDeadline ignores a nonzero deadline until net/http has passed its first request to the
// handler. The timeout for that request's head is already running at the handover, and net/http
// would otherwise restart it.
func (l *lentConn) SetReadDeadline(t time.Time) error {
	if !t.IsZero() && !l.hasServed.Load() {
		return nil
	}
	return l.Conn.SetReadDeadline(t)
}

// handoverListener is the listener from which net/http accepts connections.
type handoverListener struct {
	address net.Addr
	conns   chan net.Conn
	open    context.Context
	close   context.CancelFunc
}

func newHandoverListener(address net.Addr) *handoverListener {
	l := &handoverListener{address: address, conns: make(chan net.Conn)}
	l.open, l.close = context.WithCancel(context.Background())
	return l
}

func (l *handoverListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *handoverListener) Addr() net.Addr { return l.address }
func (l *handoverListener) Close() error   { l.close(); return nil }
