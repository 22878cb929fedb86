//go:build unix

package client

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"
)

// plainCase is a call, and the server's steps for it.
type plainCase struct {
	call    call
	steps   []step
	unusual bool // the request needs net/http
}

// exchange makes the call on an open connection, with or without the plain path.
func (p plainCase) exchange(t *testing.T, n *node, plain bool) (reply, *Error, []seen) {
	c, _ := New(Options{Endpoints: []string{n.URL}, Token: "secret"})
	defer c.Close()
	if err := c.verifyEndpoint(t.Context(), c.pool.all[0], time.Minute); err != nil {
		t.Fatal(err)
	}
	n.mu.Lock()
	n.steps, n.seen = p.steps, nil
	n.mu.Unlock()
	if !plain {
		c.http.Timeout = time.Hour // which only net/http implements
	}
	a := newAttempt(&p.call, n.URL+"/base", nil, attemptPlan{timeout: time.Hour})
	conn, _ := c.preparePlain(a)
	if (conn != nil) != (plain && !p.unusual) {
		t.Errorf("the request is plain: %v", conn != nil)
	} else if conn != nil {
		conn.transport.putIdle(conn)
	}
	r, err := c.exchange(mayDial(t.Context()), a)
	return r, err, n.requests()
}

func newSocketNode(t *testing.T, steps ...step) *node {
	n := &node{steps: steps}
	n.about.Store(`{"cluster_id":"c","node_id":1,"health":"ok"}`)
	n.Server = httptest.NewServer(n)
	t.Cleanup(n.Close)
	return n
}

func TestPlainEqualsNetHTTP(t *testing.T) {
	get := call{method: "GET", path: "/a%2Fb", query: url.Values{"q": {"a b"}}}
	post := call{method: "POST", path: "/a", body: make([]byte, 9000), contentType: bytesType}
	keyed := call{method: "PUT", path: "/a", key: `k"`, headers: map[string]string{"If-Match": "*"}}
	twoLines := call{method: "GET", path: "/a", headers: map[string]string{"A": "a\r\nB: b"}}
	ok := says(200, "{}", "ETag", `"r1"`, "Drystone-Op", "7", "Idempotency-Replayed", "true")
	long := strings.Repeat("1", 50_000)
	n := newSocketNode(t)
	for name, p := range map[string]plainCase{
		"Get":        {call: get, steps: []step{ok}},
		"Post":       {call: post, steps: []step{ok}},
		"Delete":     {call: call{method: "DELETE", path: "/a"}, steps: []step{ok}},
		"Raw":        {call: get, steps: []step{says(200, "{", "Content-Type", bytesType)}},
		"Long":       {call: get, steps: []step{says(200, long, "Content-Length", "50000")}},
		"Chunked":    {call: get, steps: []step{says(200, long)}},
		"CutBody":    {call: get, steps: []step{says(200, "1", "Content-Length", "2")}},
		"CutJSON":    {call: get, steps: []step{says(200, "{")}},
		"Stranger":   {call: get, steps: []step{page(200, "{}")}},
		"Redirect":   {call: get, steps: []step{page(307, "", "Location", "/b")}},
		"ResentRead": {call: get, steps: []step{breaks, ok}},
		"ResentKey":  {call: keyed, steps: []step{breaks, fails(503, "no_leader", "not_applied")}},
		"NotResent":  {call: post, steps: []step{breaks, ok}},
		"LineBreak":  {call: twoLines, steps: []step{ok}, unusual: true},
		"Space":      {call: call{method: "GET", path: "/a b"}, steps: []step{ok}, unusual: true},
	} {
		t.Run(name, func(t *testing.T) {
			want, wantErr, wantSeen := p.exchange(t, n, false)
			got, err, seen := p.exchange(t, n, true)
			if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(err, wantErr) {
				t.Errorf("got %+v, %#v; want %+v, %#v", got, err, want, wantErr)
			}
			if !reflect.DeepEqual(seen, wantSeen) {
				t.Errorf("sent %q, want %q", seen, wantSeen)
			}
		})
	}
}

func TestPlainEndsWithoutResponse(t *testing.T) {
	for detail, share := range map[string]time.Duration{
		"timed out": 20 * time.Millisecond, "cancelled": time.Hour,
	} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		n := newSocketNode(t, func(w http.ResponseWriter, r *http.Request) bool {
			if detail == "cancelled" {
				cancel()
			}
			return hangs(w, r)
		})
		c, _ := New(Options{Endpoints: []string{n.URL}})
		c.verifyEndpoint(ctx, c.pool.all[0], time.Minute)
		k := &call{method: "POST", path: "/", key: "k"}
		_, err := c.exchange(ctx, newAttempt(k, n.URL, nil, attemptPlan{timeout: share}))
		if err == nil || err.Outcome != OutcomeUnknown || !strings.Contains(err.Detail, detail) {
			t.Errorf("got %#v, want %q", err, detail)
		}
	}
}

// A head that parsePlainHead accepts has the same meaning for net/http.
func FuzzPlainHead(f *testing.F) {
	for _, field := range []string{
		"ETag: a", "ETag: a\r\nEtag: b", "Content-Length: 1", "Transfer-Encoding: chunked", " Vary: a",
		"Connection: close", "Drystone-Index: 2", "Vary: \x00", "Vary: a\n", "ETag: \va",
	} {
		f.Add([]byte("HTTP/1.1 200 OK\r\nDrystone-Index: 1\r\nContent-Length: 2\r\n" + field +
			"\r\n\r\n{}"))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		h, ok := parsePlainHead(b)
		if !ok {
			return
		}
		in := bufio.NewReader(bytes.NewReader(b))
		r, err := http.ReadResponse(in, nil)
		rest, _ := io.ReadAll(in)
		if err != nil || r.Close || r.ContentLength != int64(h.bodyLength) ||
			len(rest) != len(b)-h.length || !reflect.DeepEqual(replyOf(r.Header), h.reply) {
			t.Errorf("got %+v; net/http has %+v, %v", h, r, err)
		}
	})
}
