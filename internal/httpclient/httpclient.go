// Package httpclient provides the HTTP clients that the command line and the nodes use to send
// requests to nodes, so that transport settings and credentials are configured in one place. Only
// the public client package and the testing tools create their own.
package httpclient

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"time"
)

// Default is the client of the command line and of the dev supervisor. It has the defaults of
// net/http: it uses the proxy from the environment, keeps connections alive and follows redirects.
var Default = &http.Client{}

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

// InProcess returns a client whose requests go to a transport in this process, not to the network.
func InProcess(transport http.RoundTripper) *http.Client {
	return &http.Client{Transport: transport}
}

// Do sends a request with the Default client. If token is not empty, it is sent as a bearer token.
// The caller must close the body of the response.
func Do(ctx context.Context, method, url, token string, body []byte) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return Default.Do(r)
}
