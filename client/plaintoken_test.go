package client

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// remotePort is a node under a path prefix, which its clients take for one on another machine.
type remotePort struct {
	*httptest.Server
	livez   atomic.Pointer[step]
	refusal atomic.Pointer[step] // if set, it answers every request
	checks  atomic.Int32
	leaks   atomic.Int32 // tokens that came to /livez, or with a refused request
}

func newRemotePort(t *testing.T) *remotePort {
	n := newNode(t, pushed)
	p := &remotePort{}
	p.livez.Store(new(page(200, "ok")))
	p.Server = serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := p.refusal.Load()
		if answer == nil && r.URL.Path == "/base/livez" {
			p.checks.Add(1)
			answer = p.livez.Load()
		}
		if answer == nil {
			r.RequestURI = strings.TrimPrefix(r.RequestURI, "/base")
			n.ServeHTTP(w, r)
			return
		}
		if r.Header.Get("Authorization") != "" {
			p.leaks.Add(1)
		}
		(*answer)(w, r)
	}))
	return p
}

const remoteURL = "http://node.test/base"

func (p *remotePort) client(t *testing.T, token string, isWrapped bool) *Client {
	dial := httpOf(t).Transport.(*http.Transport).DialContext
	var transport http.RoundTripper = &http.Transport{
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return dial(ctx, network, p.Listener.Addr().String())
		},
	}
	if isWrapped {
		transport = struct{ http.RoundTripper }{transport}
	}
	c, err := New(Options{
		Endpoints: []string{remoteURL}, Token: token, HTTP: &http.Client{Transport: transport},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

var requiresTLS = fails(400, codeTLSRequired, OutcomeNotApplied)

func TestPlainTokenIsWithheld(t *testing.T) {
	for name, refusal := range map[string]step{
		"a node": requiresTLS, "a proxy with TLS": page(400, "plain HTTP at an HTTPS port"),
		"a redirect": page(301, "", "Location", "https://node.test/"), "a node down": page(502, ""),
	} {
		overPipes(t, func(t *testing.T) {
			p := newRemotePort(t)
			p.refusal.Store(&refusal)
			c := p.client(t, "secret", false)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if _, err := push(c, ""); !errors.Is(err, ErrNotApplied) {
				t.Errorf("%s: the push returns %v", name, err)
			}
			if _, err := c.Status(ctx, StatusOptions{Endpoint: remoteURL}); err == nil {
				t.Errorf("%s: the status has succeeded", name)
			}
			for range c.Watch(ctx, WatchOptions{}) {
				break
			}
			if n := p.leaks.Load(); n > 0 {
				t.Errorf("%s has received the token %d times", name, n)
			}
		})
	}
}

func TestPlainTokenIsWithheldAfterARestartWithTLS(t *testing.T) {
	for _, isWrapped := range []bool{false, true} {
		for name, call := range map[string]func(*Client) error{
			"push": func(c *Client) error {
				_, err := push(c, "")
				return err
			},
			"watch": func(c *Client) error {
				ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
				defer cancel()
				for _, err := range c.Watch(ctx, WatchOptions{After: "1"}) {
					return err
				}
				return nil
			},
		} {
			overPipes(t, func(t *testing.T) {
				p := newRemotePort(t)
				c := p.client(t, "secret", isWrapped)
				if _, err := push(c, ""); err != nil {
					t.Fatal(err)
				}
				p.refusal.Store(&requiresTLS)
				p.CloseClientConnections()
				time.Sleep(time.Second)
				err := call(c)
				if e, ok := errors.AsType[*Error](err); !ok || e.Code != codeTLSRequired ||
					e.Outcome != OutcomeNotApplied || p.leaks.Load() > 0 {
					t.Errorf("%s, wrapped %v: %d leaks, and the error %v", name, isWrapped, p.leaks.Load(), err)
				}
			})
		}
	}
}

func TestPlainTokenCostsOneCheck(t *testing.T) {
	for _, status := range []int{200, 401, 403, 404} {
		for token, want := range map[string]int32{"secret": 1, "": 0} {
			overPipes(t, func(t *testing.T) {
				p := newRemotePort(t)
				p.livez.Store(new(page(status, "")))
				c := p.client(t, token, false)
				for range 10 {
					if _, err := push(c, ""); err != nil {
						t.Fatalf("/livez responds with %d: %v", status, err)
					}
				}
				if p.checks.Load() != want || p.leaks.Load() > 0 {
					t.Errorf("the token %q: %d checks, %d leaks", token, p.checks.Load(), p.leaks.Load())
				}
			})
		}
	}
	c := &Client{token: "secret"}
	for _, e := range []string{"https://a", "http://localhost:1", "http://127.0.0.2", "http://[::1]"} {
		if c.exposesToken(e) {
			t.Errorf("%s is checked", e)
		}
	}
}
