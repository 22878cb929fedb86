package client

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// hosts is a network in memory, for tests in virtual time. It has a function for each host, which
// answers its requests.
type hosts map[string]func(*http.Request) *http.Response

// RoundTrip sends a request to a host. If the host returns no answer, it waits until the context
// ends.
func (h hosts) RoundTrip(r *http.Request) (*http.Response, error) {
	if trace := httptrace.ContextClientTrace(r.Context()); trace != nil {
		trace.GotConn(httptrace.GotConnInfo{})
	}
	if a := h[r.URL.Host](r); a != nil {
		a.Request = r
		return a, nil
	}
	<-r.Context().Done()
	return nil, r.Context().Err()
}

// told returns an answer of a node, in JSON.
func told(status int, body string) *http.Response {
	a := &http.Response{
		StatusCode: status, ProtoMajor: 1, ProtoMinor: 1, Body: io.NopCloser(strings.NewReader(body)),
		Header: http.Header{"Content-Type": {"application/json"}, "Drystone-Index": {"1"}},
	}
	if status >= 400 {
		a.Header.Set("Content-Type", "application/problem+json")
	}
	return a
}

// met answers requests for a node's identity with about, and passes all others to do.
func met(about string, do func(*http.Request) *http.Response) func(*http.Request) *http.Response {
	return func(r *http.Request) *http.Response {
		if r.URL.Path == "/v1/status" {
			return told(200, about)
		}
		return do(r)
	}
}

func silent(*http.Request) *http.Response { return nil }

// inVirtualTime runs a test with a client on a network in memory. Time is virtual, so waiting takes
// no real time.
func inVirtualTime(t *testing.T, h hosts, o Options, do func(t *testing.T, c *Client)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		o.HTTP = &http.Client{Transport: h}
		c, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		defer c.stopRefresher()
		do(t, c)
	})
}

// waitAsked returns how long a pop asks its node to wait.
func waitAsked(r *http.Request) time.Duration {
	var body struct {
		WaitMs int64 `json:"wait_ms"`
	}
	// One that does not wait may have no body.
	_ = json.NewDecoder(r.Body).Decode(&body)
	return time.Duration(body.WaitMs) * time.Millisecond
}
