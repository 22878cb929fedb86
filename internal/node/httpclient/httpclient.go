// Package httpclient provides the HTTP clients that the command line and the nodes use to send
// requests to nodes, so that transport settings and credentials are configured in one place. Only
// the public client package and the testing tools create their own.
package httpclient

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/drystone-store/drystone/internal/base/hostaddr"
)

// Default is the client of the command line and of the dev supervisor. It has the defaults of
// net/http: it uses the proxy from the environment, keeps connections alive and follows redirects.
var Default = &http.Client{CheckRedirect: checkRedirect}

// checkRedirect refuses a redirect from https to http, because net/http would then send the token
// unencrypted.
func checkRedirect(r *http.Request, via []*http.Request) error {
	switch {
	case via[len(via)-1].URL.Scheme == "https" && r.URL.Scheme != "https":
		return errors.New("refused a redirect from https to http")
	case len(via) >= 10:
		return errors.New("too many redirects")
	}
	return nil
}

// Credentials authenticate a client and the nodes to each other. The zero value sends no token, and
// trusts the system's CAs.
type Credentials struct {
	Token string      // sent as a bearer token; may be empty
	TLS   *tls.Config // for https; may be nil

	// RootCAs, if not nil, returns the CAs to trust for a new connection, in place of TLS.RootCAs.
	RootCAs func() *x509.CertPool

	Pace    *Pace // adapts the timeout of status requests; may be nil
	NoProxy bool  // ignore the proxy in the environment

	host, address string // if set, dial address in place of host; see ForEachAddress
}

// client returns Default, or a client like it that uses c.TLS and keeps no idle connection.
func (c Credentials) client() *http.Client {
	if c.TLS == nil && !c.NoProxy && c.address == "" {
		return Default
	}
	// Close idle connections with MaxIdleConnsPerHost, and not with DisableKeepAlives, which would
	// send "Connection: close". The node would then close first, and reset the connection when the
	// client's closing TLS alert arrives. Such a reset ends `kubectl port-forward`.
	transport := &http.Transport{TLSClientConfig: c.TLS, MaxIdleConnsPerHost: -1}
	if c.TLS != nil && c.RootCAs != nil {
		transport.TLSClientConfig = c.TLS.Clone()
		transport.TLSClientConfig.RootCAs = c.RootCAs()
	}
	if c.address != "" {
		transport.DialContext = hostaddr.Pin(new(net.Dialer).DialContext, c.host, c.address)
	}
	if !c.NoProxy {
		transport.Proxy = http.ProxyFromEnvironment
	}
	return &http.Client{CheckRedirect: checkRedirect, Transport: transport}
}

// Direct is the client for requests between nodes, and for event streams. It uses no proxy and no
// compression, and opens a connection for each request.
var Direct = &http.Client{Transport: &http.Transport{
	DisableKeepAlives:  true,
	DisableCompression: true,
	// With "Expect: 100-continue", wait for the server to ask for the body instead of sending it
	// after a timeout. A paused node then never receives the body, so it cannot execute the request
	// when it resumes, after the sender has given up.
	ExpectContinueTimeout: time.Hour,
}}

// DirectTLS is like the transport of Direct, but takes the TLS configuration of each connection
// from configFor.
func DirectTLS(configFor func(host string) *tls.Config) http.RoundTripper {
	t := Direct.Transport.(*http.Transport).Clone()
	t.DialTLSContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		d := tls.Dialer{NetDialer: &net.Dialer{Timeout: 5 * time.Second}, Config: configFor(host)}
		return d.DialContext(ctx, network, address)
	}
	return t
}

// Unix returns a client that sends every request to a Unix socket, whatever the host in its URL.
// For each connection, locate returns the socket's path and a function to call after the dial.
func Unix(
	locate func() (path string, release func(), err error), timeout time.Duration,
) *http.Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		path, release, err := locate()
		if err != nil {
			return nil, err
		}
		defer release()
		var d net.Dialer
		return d.DialContext(ctx, "unix", path)
	}
	return &http.Client{
		Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true},
		Timeout:   timeout,
	}
}

// ProbeUnix returns an error unless a connection to the Unix socket at path succeeds.
func ProbeUnix(path string) error {
	conn, err := net.DialTimeout("unix", path, 5*time.Second)
	if err != nil {
		return err
	}
	return conn.Close()
}

// InProcess returns a client whose requests go to a transport in this process, not to the network.
func InProcess(transport http.RoundTripper) *http.Client {
	return &http.Client{Transport: transport}
}

// Do sends a request as the Default client does. The caller must close the body of the response.
func Do(ctx context.Context, method, url string, c Credentials, body []byte) (
	*http.Response, error,
) {
	r, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	client := *c.client()
	if c.Token != "" {
		r.Header.Set("Authorization", "Bearer "+c.Token)
		client.Transport = GuardToken(cmp.Or(client.Transport, http.DefaultTransport))
	}
	return client.Do(r)
}
