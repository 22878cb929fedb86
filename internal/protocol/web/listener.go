package web

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/http1"
)

// These limits protect the server from slow clients and oversized headers. Reading a body is
// limited by the request's deadline instead; see ReadBody.
const (
	readHeaderTimeout = 5 * time.Second
	idleTimeout       = 2 * time.Minute
	maxHeaderBytes    = 64 << 10
)

// NewServer returns an HTTP server with the node's limits. h is an API or a handler that wraps one,
// and isHot is the method IsHot of that API. Serve it on a listener from Listen or ListenTLS.
func NewServer(h http.Handler, isHot func(*http.Request) bool, log *slog.Logger) *http1.Server {
	if log == nil {
		log = slog.Default()
	}
	return &http1.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			c := r.Context().Value(connKey{})
			secure, _ := c.(*tlsConn)
			if secure != nil {
				r.TLS = secure.state
				secure.responding.Store(true)
			}
			if counted := countedConn(c); counted != nil {
				counted.SetIdle(false)
				defer c.(interface{ endRequest() }).endRequest()
			}
			h.ServeHTTP(w, r)
			if secure != nil { // not deferred: after a panic, responding must stay true
				secure.responding.Store(false)
			}
		}),
		Accepts: isHot,
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, c)
		},
		OnIdle: func(c net.Conn) {
			if c := countedConn(c); c != nil {
				c.SetIdle(true)
			}
		},
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelWarn),
	}
}

// IsHot reports whether a request is for a route that has Route.Hot set. Package http1 may serve
// such a request without net/http.
func (a *API) IsHot(r *http.Request) bool {
	var params [maxParams]string
	route, _ := a.routes.find(sentPath(r.URL), params[:0])
	return route != nil && route.Hot
}

// Listen wraps l, so that its connections count toward the node's limit on client connections.
func Listen(l net.Listener, budget *gateway.Connections) net.Listener {
	return listener{budget.Listen(l)}
}

type listener struct{ net.Listener }

func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if counted, ok := c.(*gateway.Conn); ok {
		return &conn{Conn: counted, headMeter: headMeter{counted: counted}}, err
	}
	return c, err
}

// conn is an HTTP connection. Its Write replaces the error responses that net/http itself sends for
// malformed requests; see malformed.go.
type conn struct {
	*gateway.Conn
	headMeter
}

func (c *conn) Read(b []byte) (int, error) { return c.read(c.Conn, b) }

const (
	fieldBytes  = 128  // approximate memory of a parsed header field, besides its content
	bufferBytes = 4096 // size of the bufio.Reader through which request heads are read
)

// headMeter adds the estimated memory of parsed header fields to the memory that is charged to a
// connection. The connection itself counts only the bytes received, but once parsed, a short field
// takes many times its length.
type headMeter struct {
	counted *gateway.Conn
	// lastRead is the estimated memory of the header fields in the last read. It stays charged after a
	// request ends, because that read may have included the head of the next request.
	lastRead atomic.Int64
}

func (m *headMeter) read(from io.Reader, b []byte) (int, error) {
	n, err := from.Read(b)
	if n == 0 {
		return 0, err
	}
	buffered := b[max(0, n-bufferBytes):n] // a longer read can only be of a body
	fields := min(bytes.Count(buffered, []byte("\n")), bytes.Count(buffered, []byte(":")))
	m.lastRead.Store(int64(fields * fieldBytes))
	if m.counted.IsIdle() && !m.counted.ReserveInput(fields*fieldBytes) {
		return 0, io.EOF
	}
	return n, err
}

func (m *headMeter) endRequest() { m.counted.HoldInput(int(m.lastRead.Load())) }

type connKey struct{}

// connOf returns the connection of a request, or nil if it did not come through Listen.
func connOf(ctx context.Context) *gateway.Conn { return countedConn(ctx.Value(connKey{})) }

func countedConn(c any) *gateway.Conn {
	switch c := c.(type) {
	case *conn:
		return c.Conn
	case *tlsConn:
		return c.counted
	}
	return nil
}

// checkConnectionLimit refuses a request whose connection was accepted above the node's connection
// limit. Health checks are still served, so that a supervisor does not restart a busy node.
func (x *Exchange) checkConnectionLimit() bool {
	if x.conn == nil {
		return true
	}
	e := x.conn.CheckLimit()
	if e == nil {
		return true
	}
	x.w.Header()["Connection"] = headerClose
	switch x.r.URL.Path {
	case "/livez", "/readyz", "/v1/status", "/metrics":
		return true
	}
	return x.Fail(e)
}
