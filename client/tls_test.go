package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestTLSEndpoints(t *testing.T) {
	for want, o := range map[string]Options{
		"[https://a:1 https://b/x]": {Endpoints: []string{"a:1", "https://b/x"}, Token: "t"},
		"[http://a:1]":              {Endpoints: []string{"http://a:1"}},
		"[https://127.0.0.1:12380 ": {Token: "t"},
		"meant for TLS":             {Endpoints: []string{"a:1", "HTTP://b:1"}, Token: "t"},
		"an *http.Transport":        {HTTP: &http.Client{Transport: http.NewFileTransport(nil)}},
	} {
		o.TLS = &tls.Config{}
		c, err := New(o)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(c.Endpoints())
		}
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// A node advertises a plain member and redirects to it. The token must not get there.
func TestTLSKeepsTheToken(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	plain := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("a request arrived without TLS")
	}))
	defer plain.Close()
	node := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/status" {
			http.Redirect(w, r, plain.URL+r.URL.Path, http.StatusTemporaryRedirect)
			return
		}
		w.Header().Set("Drystone-Index", "1")
		fmt.Fprintf(w, `{"cluster_id":"c","node_id":1,"health":"ok","members":[{"id":2,"http":%q}]}`,
			plain.URL)
	}
	secure := httptest.NewUnstartedServer(http.HandlerFunc(node))
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	roots := x509.NewCertPool()
	c := newLearner(t, Options{
		Endpoints: []string{secure.URL}, Token: "t", TLS: &tls.Config{RootCAs: roots.Clone()},
		HTTP: &http.Client{}, Timeout: DefaultTimeout,
	})
	if _, err := push(c, "k"); !strings.Contains(fmt.Sprint(err), "untrusted certificate") {
		t.Errorf("without the CA: %v", err)
	}
	roots.AddCert(secure.Certificate())
	c = newLearner(t, Options{
		Endpoints: []string{secure.URL}, Token: "t", TLS: &tls.Config{RootCAs: roots},
		HTTP: &http.Client{}, Timeout: DefaultTimeout,
	})
	if _, err := push(c, "k"); err == nil {
		t.Error("the push has succeeded")
	}
	if !slices.Contains(c.Endpoints(), strings.Replace(plain.URL, "http:", "https:", 1)) {
		t.Errorf("endpoints: %v", c.Endpoints())
	}
}

func TestRootCAsAreReadForEachConnection(t *testing.T) {
	n := &node{steps: []step{pushed}}
	n.about.Store(`{"cluster_id":"c","node_id":1,"health":"ok"}`)
	server := httptest.NewUnstartedServer(n)
	server.Config.ErrorLog = quiet
	server.StartTLS()
	defer server.Close()
	trusted := x509.NewCertPool()
	c, err := New(Options{
		Endpoints: []string{server.URL}, TLS: &tls.Config{},
		RootCAs: func() *x509.CertPool { return trusted },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := push(c, ""); !errors.Is(err, ErrNotApplied) {
		t.Errorf("without the node's CA: %v", err)
	}
	trusted = x509.NewCertPool()
	trusted.AddCert(server.Certificate())
	if _, err := push(c, ""); err != nil {
		t.Errorf("with the node's CA: %v", err)
	}
}
