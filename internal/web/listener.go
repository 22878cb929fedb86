package web

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
)

// These limits protect the server from slow clients and oversized headers. Reading a body is
// limited by the request's deadline instead; see ReadBody.
const (
	readHeaderTimeout = 5 * time.Second
	idleTimeout       = 2 * time.Minute
	maxHeaderBytes    = 64 << 10
)

// NewServer returns an HTTP server with the node's limits. Serve it on a listener from Listen or
// ListenTLS.
func NewServer(h http.Handler, log *slog.Logger) *http.Server {
	if log == nil {
		log = slog.Default()
	}
	return &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			c := r.Context().Value(connKey{})
			if secure, ok := c.(*tlsConn); ok {
				r.TLS = secure.state
			}
			if counted := countedConn(c); counted != nil {
				counted.SetIdle(false)
			}
			h.ServeHTTP(w, r)
		}),
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, c)
		},
		// net/http calls ConnState only while no handler runs: for a new connection, at the first bytes
		// of a request, and after a response. So every call marks the connection idle, and only the
		// Handler above marks it busy.
		ConnState: func(c net.Conn, state http.ConnState) {
			if c := countedConn(c); c != nil && state != http.StateHijacked {
				c.SetIdle(true)
			}
		},
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelWarn),
		// Pass "OPTIONS *" to the handler, which responds with 404 as for any unknown route.
		DisableGeneralOptionsHandler: true,
	}
}

// Listen wraps l, so that its connections count toward the node's limit on client connections.
func Listen(l net.Listener, budget *gateway.Connections) net.Listener {
	return listener{budget.Listen(l)}
}

type listener struct{ net.Listener }

func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if counted, ok := c.(*gateway.Conn); ok {
		return conn{counted}, err
	}
	return c, err
}

// conn is an HTTP connection. Its Write replaces the error responses of net/http: see malformed.go.
type conn struct{ *gateway.Conn }

type connKey struct{}

// connOf returns the connection of a request, or nil if it did not come through Listen.
func connOf(ctx context.Context) *gateway.Conn { return countedConn(ctx.Value(connKey{})) }

func countedConn(c any) *gateway.Conn {
	switch c := c.(type) {
	case conn:
		return c.Conn
	case *tlsConn:
		return c.counted
	}
	return nil
}

// checkConnectionLimit refuses a request whose connection was accepted above the node's connection
// limit. Health checks are still served, so that a supervisor does not restart a busy node.
func (x *Exchange) checkConnectionLimit() bool {
	c := connOf(x.r.Context())
	if c == nil {
		return true
	}
	e := c.CheckLimit()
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
