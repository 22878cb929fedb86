package client

import (
	"context"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
)

// If a program has forgotten Options.TLS, it calls a port that requires TLS by plain HTTP. The node
// refuses the request, but the token would have crossed the network by then. So a request without
// the token comes first, whenever the client identifies a node or begins a watch. The result is not
// stored, because a node may restart with TLS. The client identifies the node before it opens a
// connection for a call (see httpdial.go), so a call on an open connection needs no check.

// exposesToken reports whether requests to an endpoint carry a token to another machine without
// TLS.
func (c *Client) exposesToken(endpoint string) bool {
	return c.token != "" && isPlainAndRemote(endpoint)
}

func isPlainAndRemote(endpoint string) bool {
	if !strings.HasPrefix(endpoint, "http://") {
		return false
	}
	u, err := url.Parse(endpoint)
	if err != nil {
		return true
	}
	ip, _ := netip.ParseAddr(u.Hostname()) // the zero address, for a name, is not loopback
	return !ip.IsLoopback() && u.Hostname() != "localhost"
}

// checkPlainPort returns an error unless the token may be sent to an endpoint. e may be nil. It
// requests /livez, because a node counts no failed login there.
func (c *Client) checkPlainPort(ctx context.Context, endpoint string, e *endpoint) *Error {
	if !c.exposesToken(endpoint) {
		return nil
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint+"/livez", nil)
	if err != nil {
		return unreached(endpoint, false, err)
	}
	response, err := c.httpFor(e).Do(r)
	if err != nil {
		return unreached(endpoint, false, err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxProblemBytes)) // the status decides
	if acceptsPlain(response) {
		return nil
	}
	refusal := errorOf(endpoint, response.StatusCode, response.Header, body)
	refusal.Outcome = OutcomeNotApplied
	return refusal
}

// acceptsPlain reports whether a response to /livez shows that its port serves plain HTTP. A proxy
// or a program's own server may hide that route, or require a login for it. A port that requires
// TLS responds with 400 or a redirect, and a proxy's 502 reveals nothing about the node.
func acceptsPlain(r *http.Response) bool {
	switch r.StatusCode {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound:
		return true
	}
	return r.StatusCode < http.StatusBadRequest &&
		!strings.HasPrefix(r.Header.Get("Location"), "https:")
}
