package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// newNamedClient returns a client for http://store:1, which has the addresses in a variable. The
// address 10.0.0.N leads to the N-th of the URLs.
func newNamedClient(t *testing.T, addresses *[]string, urls ...string) *Client {
	h := httpOf(t)
	transport := h.Transport.(*http.Transport)
	dial := transport.DialContext
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		if host == "store" {
			host = (*addresses)[0]
		}
		return dial(ctx, network, urls[net.ParseIP(host).To4()[3]-1][len("http://"):])
	}
	c := newLearner(t, Options{
		Endpoints: []string{"store:1"}, HTTP: h, Fixed: true, Timeout: DefaultTimeout,
	})
	c.lookup = func(context.Context, string) ([]string, error) { return *addresses, nil }
	return c
}

func TestAddressesAreTriedByThemselves(t *testing.T) {
	always := func(s step) func(*testing.T) string {
		return func(t *testing.T) string {
			return serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s(w, r) })).URL
		}
	}
	for name, first := range map[string]func(*testing.T) string{
		"hangs":          always(hangs),
		"is no node":     always(page(404, "")),
		"is down":        nowhere,
		"hangs in calls": func(t *testing.T) string { return newNode(t, hangs).URL },
		"is cut off": func(t *testing.T) string {
			return newNode(t, fails(503, "no_leader", "not_applied")).URL
		},
	} {
		t.Run(name, func(t *testing.T) {
			overPipes(t, func(t *testing.T) {
				good := newNode(t, pushed)
				c := newNamedClient(t, &[]string{"10.0.0.1", "10.0.0.2"}, first(t), good.URL)
				wantPushAt(t, c, "store:1")
				began := time.Now()
				wantPushAt(t, c, "store:1")
				if waited := time.Since(began); waited > 0 || len(good.requests()) != 2 {
					t.Errorf("the second push took %v, and %d arrived", waited, len(good.requests()))
				}
				if got := c.Endpoints(); !slices.Equal(got, []string{"http://store:1"}) {
					t.Errorf("the endpoints are %q", got)
				}
			})
		})
	}
}

func TestAddressesFollowTheDNS(t *testing.T) {
	overPipes(t, func(t *testing.T) {
		old, fresh := newNode(t, pushed, hangs), newNode(t, pushed)
		addresses := []string{"10.0.0.1"}
		c := newNamedClient(t, &addresses, old.URL, nowhere(t), fresh.URL)
		wantPushAt(t, c, "store:1")
		addresses = []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}
		wantPushAt(t, c, "store:1")
		if n := len(fresh.requests()); n != 1 {
			t.Errorf("the new address got %d pushes", n)
		}
	})
}

// A name with an IPv6 address at which nothing listens must not hide a wrong port.
func TestAddressesKeepFirstContactFinal(t *testing.T) {
	overPipes(t, func(t *testing.T) {
		web := serve(t, http.NotFoundHandler())
		c := newNamedClient(t, &[]string{"10.0.0.1", "10.0.0.2"}, nowhere(t), web.URL)
		began := time.Now()
		_, err := push(c, "")
		if !errors.Is(err, &Error{Code: CodeNotDrystone}) || isTransient(err) ||
			time.Since(began) > time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

func TestAddressesKeepTheName(t *testing.T) {
	n := &node{steps: []step{pushed}}
	n.about.Store(`{"cluster_id":"c","node_id":1,"health":"ok"}`)
	var endpoint string
	secure := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS.ServerName != "example.com" || r.Host != endpoint {
			t.Errorf("the server name is %q, and the host %q", r.TLS.ServerName, r.Host)
		}
		n.ServeHTTP(w, r)
	}))
	defer secure.Close()
	_, port, _ := net.SplitHostPort(secure.Listener.Addr().String())
	endpoint = "example.com:" + port // the name in httptest's certificate
	roots := x509.NewCertPool()
	roots.AddCert(secure.Certificate())
	c := newLearner(t, Options{
		Endpoints: []string{endpoint}, TLS: &tls.Config{RootCAs: roots}, Timeout: time.Minute,
		HTTP: &http.Client{Transport: &http.Transport{}},
	})
	if c.lookup == nil {
		t.Fatal("the client does not resolve names")
	}
	c.lookup = func(context.Context, string) ([]string, error) {
		return []string{"127.0.0.1", "::ffff:127.0.0.1"}, nil
	}
	if _, err := push(c, ""); err != nil {
		t.Error(err)
	}
}

func TestAddressesAreLeftToProxyAndDialer(t *testing.T) {
	proxy, _ := url.Parse(newNode(t, pushed).URL)
	c := newLearner(t, Options{HTTP: &http.Client{
		Transport: &http.Transport{Proxy: http.ProxyURL(proxy)},
	}})
	var lookups atomic.Int64
	c.lookup = func(context.Context, string) ([]string, error) {
		lookups.Add(1)
		return nil, nil
	}
	c.resolve(t.Context(), newEndpoint("http://store:1", true), time.Minute)
	if lookups.Load() > 0 {
		t.Error("the client resolves a name for a proxy")
	}
	if lookupFor(&http.Client{Transport: &http.Transport{DialContext: new(pipes).dial}}) != nil {
		t.Error("the client resolves names for the caller's dialer")
	}
}

func TestAddressesAlternateFamilies(t *testing.T) {
	got := alternateFamilies([]string{"::1", "::2", "::3", "::1", "10.0.0.1"})
	if want := []string{"::1", "10.0.0.1", "::2", "::3"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
