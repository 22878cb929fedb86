//go:build unix

package client

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// pooled is a server, and a transport that counts its connections to it.
type pooled struct {
	*httptest.Server
	*transport
	dials atomic.Int32
}

func newPooled(t *testing.T, h http.HandlerFunc) *pooled {
	p := &pooled{Server: httptest.NewServer(h)}
	p.transport = newTransport(&http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			p.dials.Add(1)
			return new(net.Dialer).DialContext(ctx, network, address)
		},
	}, nil).(*transport)
	t.Cleanup(func() { p.CloseIdleConnections(); p.Close() })
	return p
}

// send returns the body of the response to a request.
func (p *pooled) send(ctx context.Context, method, path string, body []byte) (string, error) {
	r, _ := http.NewRequestWithContext(ctx, method, p.URL+path, bytes.NewReader(body))
	response, err := p.RoundTrip(r)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	return string(got), err
}

func echoBody(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Write(body)
}

func TestTransportReusesOnlyOpenConnections(t *testing.T) {
	p := newPooled(t, echoBody)
	post := func(size int, dials int32) {
		t.Helper()
		got, err := p.send(t.Context(), "POST", "/", make([]byte, size))
		if err != nil || len(got) != size || p.dials.Load() != dials {
			t.Fatalf("%d bytes of %d, %v, after %d dials", len(got), size, err, p.dials.Load())
		}
	}
	for _, size := range []int{0, 1, 1 << 20, 1} {
		post(size, 1)
	}
	p.CloseClientConnections()
	for _, idle := range p.idle {
		for idle[0].isQuiet() {
			runtime.Gosched()
		}
	}
	post(1, 2)
}

func TestTransportResendsOnlySafeRequests(t *testing.T) {
	var breaks atomic.Bool
	p := newPooled(t, func(http.ResponseWriter, *http.Request) {
		if breaks.Swap(false) {
			panic(http.ErrAbortHandler)
		}
	})
	for method, resent := range map[string]bool{"GET": true, "POST": false, "PUT": false} {
		p.send(t.Context(), "GET", "/", nil)
		breaks.Store(true)
		if _, err := p.send(t.Context(), method, "/", nil); (err == nil) != resent {
			t.Errorf("%s on a connection that breaks: %v", method, err)
		}
	}
}

func TestTransportReceivesEarlyResponse(t *testing.T) {
	slow.Long(t)
	p := newPooled(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "no") })
	if got, err := p.send(t.Context(), "POST", "/", make([]byte, 32<<20)); got != "no" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestTransportCancelClosesConnection(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	p := newPooled(t, func(_ http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done() // the server's Close waits for this
	})
	if _, err := p.send(ctx, "GET", "/", nil); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestTransportBoundsHeader(t *testing.T) {
	p := newPooled(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("A", strings.Repeat("a", 2*maxHeaderBytes))
	})
	if _, err := p.send(t.Context(), "GET", "/", nil); !errors.Is(err, errLargeHeader) {
		t.Errorf("got %v", err)
	}
}

func TestTransportUsesProxy(t *testing.T) {
	p := newPooled(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.RequestURI) })
	proxy, _ := url.Parse(p.URL)
	p.base.Proxy = http.ProxyURL(proxy)
	if got, err := p.send(t.Context(), "GET", "/a", nil); got != p.URL+"/a" {
		t.Errorf("the proxy got %q, %v", got, err)
	}
}
