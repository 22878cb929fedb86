package web

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/node/sockets"
)

const (
	handshakeTimeout = 5 * time.Second

	// handshakeLogEvery is the minimum time between two log lines about failed handshakes.
	handshakeLogEvery = 10 * time.Second
)

// ListenTLS is like Listen for a port with TLS. It accepts plain connections too, so that the API
// can refuse their requests with an explanation, or serve them under Config.AllowPlain.
func (a *API) ListenTLS(l net.Listener, budget *gateway.Connections, c *tls.Config) net.Listener {
	return &tlsListener{Listener: budget.Listen(l), config: c, api: a}
}

type tlsListener struct {
	net.Listener
	config   *tls.Config
	api      *API
	loggedAt atomic.Int64 // when a failed handshake was last logged, in Unix nanoseconds
}

func (l *tlsListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	switch counted := c.(type) {
	case nil:
		return nil, err
	case *gateway.Conn:
		return &tlsConn{
			Conn: counted, headMeter: headMeter{counted: counted}, listener: l, stream: counted,
		}, nil
	}
	return tls.Server(c, l.config), nil // only TCP connections arrive as a *gateway.Conn
}

// tlsConn is a connection to a port with TLS. Its first Read runs the handshake, on the
// connection's own goroutine. It is not a *tls.Conn, because its Write must replace the error
// responses of net/http, as conn.Write does.
type tlsConn struct {
	// Conn is the socket. Closing it sends no TLS alert; see End.
	net.Conn
	headMeter
	listener *tlsListener

	started bool
	err     error                // io.EOF after a failed handshake
	state   *tls.ConnectionState // nil if the client does not use TLS
	stream  interface {
		io.ReadWriter
		CloseWrite() error
	}

	// secure is the TLS connection, or nil until a handshake has succeeded. The field stream then
	// holds it too, but only secure is safe to load from other goroutines.
	secure     atomic.Pointer[tls.Conn]
	responding atomic.Bool // a handler is running, or has aborted its response
}

// End sends the TLS closure alert, unless a response was aborted. A client that reads to the end of
// the connection needs that alert to distinguish a complete response from a truncated one (RFC
// 9112, 9.8).
func (c *tlsConn) End() {
	if secure := c.secure.Load(); secure != nil && !c.responding.Load() {
		_ = secure.CloseWrite() // times out after 5 s; the socket is closed even if this fails
	}
}

func (c *tlsConn) Read(b []byte) (int, error) {
	if !c.started {
		c.started = true
		if c.handshake() != nil {
			c.err = io.EOF // on EOF, net/http closes the connection without a response
		}
	}
	if c.err != nil {
		return 0, c.err
	}
	return c.read(c.stream, b)
}

func (c *tlsConn) Write(b []byte) (int, error) { return writeResponse(c.stream, c.counted, b) }

// CloseWrite closes the sending side of the connection. net/http uses it to mark the end of a
// response while the client is still sending its request.
func (c *tlsConn) CloseWrite() error { return c.stream.CloseWrite() }

// handshake runs the TLS handshake, if the client begins with one.
func (c *tlsConn) handshake() error {
	c.SetDeadline(time.Now().Add(handshakeTimeout))
	defer c.SetWriteDeadline(time.Time{})
	if isTLS, err := sockets.BeginsWithTLS(c.counted); !isTLS {
		return err
	}
	secure := tls.Server(c.counted, c.listener.config)
	if err := c.counted.Handshake(secure); err != nil {
		c.listener.report(c.RemoteAddr(), err)
		sockets.Linger(c.counted) // let the client read the TLS alert that gives the reason
		return err
	}
	state := secure.ConnectionState()
	c.stream, c.state = secure, &state
	c.secure.Store(secure)
	return c.SetReadDeadline(time.Now().Add(readHeaderTimeout))
}

// report counts a handshake that either side has refused, and logs it unless another failure was
// logged within handshakeLogEvery. It ignores connections that merely close or time out, such as
// probes of the port.
func (l *tlsListener) report(client net.Addr, err error) {
	if !strings.Contains(err.Error(), "tls: ") {
		return
	}
	l.api.authFailures.Handshake.Add(1)
	now, last := time.Now().UnixNano(), l.loggedAt.Load()
	if now-last >= int64(handshakeLogEvery) && l.loggedAt.CompareAndSwap(last, now) {
		l.api.config.Logger.Warn("a TLS handshake on the HTTP port failed", "client", client,
			"cause", err)
	}
}

// isPlainAtTLSPort reports whether a request came without TLS to a port from ListenTLS.
func isPlainAtTLSPort(r *http.Request) bool {
	c, ok := r.Context().Value(connKey{}).(*tlsConn)
	return ok && c.state == nil
}

// isFromNode reports whether a request comes from a caller with a peer certificate.
func isFromNode(r *http.Request) bool {
	c, ok := r.Context().Value(connKey{}).(*tlsConn)
	return ok && certs.IsNode(c.state)
}

// checkTLS refuses a request that came without TLS to a port that requires it.
func (x *Exchange) checkTLS() bool {
	if x.api.config.AllowPlain || !isPlainAtTLSPort(x.r) {
		return true
	}
	x.w.Header()["Connection"] = headerClose
	return x.Failf(gateway.CodeTLSRequired, "This port requires TLS, but the request is plain HTTP.")
}

// countPlain counts the request if it is served only because Config.AllowPlain is set.
func (x *Exchange) countPlain() {
	if !x.api.config.AllowPlain {
		return
	}
	lacksToken := x.api.config.HasTokens && x.Call.Principal().Name == "" &&
		x.Call.Operation.RequiredRole() > operation.Anyone && x.r.Context().Value(inProcessKey{}) == nil
	if lacksToken || isPlainAtTLSPort(x.r) {
		x.api.plainRequests.Add(1)
	}
}

// PlainRequests returns the number of requests that were served only because Config.AllowPlain is
// set.
func (a *API) PlainRequests() uint64 { return a.plainRequests.Load() }

// nodeURL returns the base URL for forwarding this request to another node. address is that node's
// advertised address: host:port, or a URL. A token that came over TLS is forwarded only over TLS.
func (x *Exchange) nodeURL(address string) string {
	scheme, rest, ok := strings.Cut(address, "://")
	if !ok {
		scheme, rest = "http", address
	}
	if x.r.TLS != nil && (x.r.Header.Get("Authorization") != "" || x.api.config.TLSOnly) {
		scheme = "https"
	}
	return scheme + "://" + strings.TrimRight(rest, "/")
}
