package client

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"time"
)

// A kept connection may break unnoticed, and another process may listen at the address by then. So
// the client opens a connection only to ask which node is there. A call without a connection is
// sent after that.

// errNoConnection means that a call has no connection and may not open one.
var errNoConnection = errors.New("no open connection to the node: the client must reconnect and " +
	"verify the node's cluster ID before it sends a request")

type mayDialKey struct{}

// mayDial lets the requests of a context open connections.
func mayDial(ctx context.Context) context.Context {
	return context.WithValue(ctx, mayDialKey{}, true)
}

type dialer func(ctx context.Context, network, address string) (net.Conn, error)

// guard refuses to dial for requests that may not.
func guard(dial dialer) dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if ctx.Value(mayDialKey{}) == nil {
			return nil, errNoConnection
		}
		return dial(ctx, network, address)
	}
}

// newHTTP returns a copy of the caller's HTTP client, or a new one. It follows no redirects and
// opens connections as described above, unless its transport is no http.Transport.
func newHTTP(given *http.Client) *http.Client {
	h := &http.Client{}
	if given != nil {
		*h = *given
	}
	// Nodes do not redirect. Another server that does might send a write anywhere.
	h.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	var t *http.Transport
	switch given := h.Transport.(type) {
	case nil:
		t = &http.Transport{Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true}
		// A program may have put something else in its place.
		if usual, ok := http.DefaultTransport.(*http.Transport); ok {
			t = usual.Clone()
		}
		t.MaxIdleConns, t.MaxIdleConnsPerHost = 0, maxIdleConns
	case *http.Transport:
		t = given.Clone()
	default:
		return h
	}
	adoptDeprecatedDialers(t)
	if t.DialContext == nil {
		t.DialContext = (&net.Dialer{}).DialContext
	}
	t.DialContext = guard(t.DialContext)
	if t.DialTLSContext != nil {
		t.DialTLSContext = guard(t.DialTLSContext)
	}
	h.Transport = t
	return h
}

// responseLimit returns the time after which the HTTP client gives up on a response by itself.
// ResponseHeaderTimeout counts from the end of the upload, so it does not limit a large request.
func (c *Client) responseLimit(k *call) time.Duration {
	limit := cmp.Or(c.http.Timeout, unlimited)
	if t, ok := c.http.Transport.(*http.Transport); ok && !k.isLarge() {
		limit = min(limit, cmp.Or(t.ResponseHeaderTimeout, unlimited))
	}
	return limit
}
