package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"
)

// maxIdleConns is how many idle connections to one endpoint are kept. It must exceed the number of
// concurrent callers, because a node answers many of them at the same moment.
const maxIdleConns = 1024

// transport is an HTTP/1.1 connection pool that sends a request and reads its response on the
// caller's goroutine. An http.Transport passes both through two more goroutines, which costs more
// CPU time than the cluster needs for a write. Most calls bypass RoundTrip: see httpplain.go.
type transport struct {
	base *http.Transport // has the settings, and sends the requests that need a proxy

	rootCAs func() *x509.CertPool // see Options.RootCAs

	mu   sync.Mutex
	idle map[origin][]*conn // the most recently used is last
}

type origin struct{ scheme, host string }

func originOf(endpoint string) origin {
	scheme, address, _ := strings.Cut(endpoint, "://")
	host, _, _ := strings.Cut(address, "/")
	return origin{scheme, host}
}

// newTransport returns a transport with the settings of base, or base itself if it has a setting
// that only net/http implements.
func newTransport(base *http.Transport, rootCAs func() *x509.CertPool) http.RoundTripper {
	if !canPeek || base.DialTLSContext != nil || base.DisableKeepAlives || base.Protocols != nil ||
		base.MaxConnsPerHost > 0 || base.ResponseHeaderTimeout > 0 {
		return base
	}
	return &transport{base: base, rootCAs: rootCAs, idle: map[origin][]*conn{}}
}

// RoundTrip sends a request. Like an http.Transport, it resends a read or a request with an
// idempotency key if a reused connection breaks before the first byte of the response.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if !t.isDirect(r) {
		return t.base.RoundTrip(r)
	}
	ctx := r.Context()
	for ctx.Err() == nil {
		c := t.takeIdle(origin{r.URL.Scheme, r.URL.Host})
		reused := c != nil
		var err error
		if !reused {
			if c, err = t.dial(ctx, r.URL); err != nil {
				return nil, err
			}
		}
		if trace := httptrace.ContextClientTrace(ctx); trace != nil && trace.GotConn != nil {
			trace.GotConn(httptrace.GotConnInfo{Conn: c.stream, Reused: reused})
		}
		response, err := c.roundTrip(r)
		isSafe := r.Method == http.MethodGet || r.Header["Idempotency-Key"] != nil
		if err == nil || !reused || !isSafe || c.received > 0 {
			return response, err
		}
		if r.GetBody != nil {
			r = r.Clone(ctx)
			r.Body, _ = r.GetBody() // cannot fail: the client's bodies are in memory
		}
	}
	return nil, ctx.Err()
}

// isDirect reports whether a request needs neither a proxy nor an international host name.
func (t *transport) isDirect(r *http.Request) bool {
	if t.base.Proxy != nil {
		if proxy, err := t.base.Proxy(r); proxy != nil || err != nil {
			return false
		}
	}
	return !strings.ContainsFunc(r.URL.Host, func(c rune) bool { return c >= utf8.RuneSelf })
}

// dial opens a connection, including its TLS handshake.
func (t *transport) dial(ctx context.Context, u *url.URL) (*conn, error) {
	port := "80"
	if u.Scheme == "https" {
		port = "443"
	}
	socket, err := t.base.DialContext(ctx, "tcp",
		net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port)))
	if err != nil {
		return nil, err
	}
	stream := socket
	if u.Scheme == "https" {
		if stream, err = t.handshake(ctx, socket, u.Hostname()); err != nil {
			socket.Close()
			return nil, err
		}
	}
	return newConn(t, origin{u.Scheme, u.Host}, socket, stream), nil
}

func (t *transport) handshake(ctx context.Context, socket net.Conn, host string) (net.Conn, error) {
	config := cmp.Or(t.base.TLSClientConfig, &tls.Config{}).Clone()
	config.ServerName, config.NextProtos = cmp.Or(config.ServerName, host), []string{"http/1.1"}
	if t.rootCAs != nil {
		config.RootCAs = t.rootCAs()
	}
	if timeout := t.base.TLSHandshakeTimeout; timeout > 0 {
		socket.SetDeadline(time.Now().Add(timeout))
		defer socket.SetDeadline(time.Time{})
	}
	secure := tls.Client(socket, config)
	return secure, secure.HandshakeContext(ctx)
}

// takeIdle returns an idle connection that its server has not closed, or nil. A write that was sent
// on a closed connection would have an unknown outcome.
func (t *transport) takeIdle(o origin) *conn {
	for {
		c := t.pop(o)
		if c == nil || c.isQuiet() {
			return c
		}
		c.close()
	}
}

func (t *transport) pop(o origin) *conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	idle := t.idle[o]
	if len(idle) == 0 {
		return nil
	}
	c := idle[len(idle)-1]
	t.idle[o] = slices.Delete(idle, len(idle)-1, len(idle))
	return c
}

// putIdle keeps a connection for reuse, for at most the IdleConnTimeout.
func (t *transport) putIdle(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.idle[c.origin]) >= maxIdleConns {
		c.close()
		return
	}
	t.idle[c.origin] = append(t.idle[c.origin], c)
	switch timeout := t.base.IdleConnTimeout; {
	case c.expiry != nil:
		c.expiry.Reset(timeout)
	case timeout > 0:
		c.expiry = time.AfterFunc(timeout, func() { t.expire(c) })
	}
}

// expire closes a connection, unless it is in use.
func (t *transport) expire(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.Index(t.idle[c.origin], c); i >= 0 {
		t.idle[c.origin] = slices.Delete(t.idle[c.origin], i, i+1)
		c.close()
	}
}

// closeIdleTo closes up to limit idle connections to one server, the least recently used first.
func (t *transport) closeIdleTo(o origin, limit int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	idle := t.idle[o]
	closed := min(limit, len(idle))
	for _, c := range idle[:closed] {
		c.close()
	}
	t.idle[o] = slices.Delete(idle, 0, closed)
	if len(t.idle[o]) == 0 {
		delete(t.idle, o)
	}
}

// dropIdleConnections closes the idle connections to an endpoint at which an attempt was silent, or
// failed after a long time. If a load balancer has dropped that attempt's connection, it has
// dropped the idle ones too.
func (c *Client) dropIdleConnections(e *endpoint) {
	if c.pool.answeredAt(e).IsZero() {
		// e has never answered, so it has no idle connections. An http.Transport would also close a
		// connection that is still being opened.
		return
	}
	c.closeIdleTo(e, maxIdleConns)
}

// closeIdleTo closes up to limit idle connections to an endpoint. An http.Transport can only close
// all of its idle connections at once, to all endpoints.
func (c *Client) closeIdleTo(e *endpoint, limit int) {
	h := c.httpFor(e)
	if t, own := h.Transport.(*transport); own {
		t.closeIdleTo(originOf(e.url), limit)
		t.base.CloseIdleConnections() // t.base has the connections through a proxy
		return
	}
	h.CloseIdleConnections()
}

// CloseIdleConnections is called by the method of http.Client with that name.
func (t *transport) CloseIdleConnections() {
	t.base.CloseIdleConnections()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, idle := range t.idle {
		for _, c := range idle {
			c.close()
		}
	}
	clear(t.idle)
}
