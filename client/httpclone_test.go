package client

//lint:file-ignore SA1019 Programs still set Dial and DialTLS, and net/http honors them.

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// h2Front is a node behind a server that offers HTTP/2 and HTTP/1.1.
type h2Front struct {
	*httptest.Server
	protocol atomic.Int32 // the major version of the last request
}

func newH2Front(t *testing.T) *h2Front {
	n := newNode(t, pushed)
	f := &h2Front{}
	f.Server = httptest.NewUnstartedServer(http.HandlerFunc(
		func(w http.ResponseWriter, r *http.Request) {
			f.protocol.Store(int32(r.ProtoMajor))
			n.ServeHTTP(w, r)
		}))
	f.EnableHTTP2 = true
	f.TLS = &tls.Config{NextProtos: []string{"h2", "http/1.1"}}
	f.Config.ErrorLog = quiet
	f.StartTLS()
	t.Cleanup(f.Close)
	return f
}

// trust returns a configuration that accepts the front's certificate, and offers no protocol.
func (f *h2Front) trust() *tls.Config {
	return &tls.Config{RootCAs: f.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs}
}

// pushTwice sends a call on a new connection, and another call that may reuse it.
func pushTwice(t *testing.T, endpoint string, given *http.Transport, config *tls.Config) *Client {
	t.Helper()
	c, err := New(Options{
		Endpoints: []string{endpoint}, Fixed: true, Token: "secret", TLS: config,
		HTTP: &http.Client{Transport: given},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	for range 2 {
		if _, err := push(c, ""); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// If a release of Go adds a field, decide what it means for newHTTP, lookupFor, newTransport and
// responseLimit, and then add it here.
func TestGivenTransportWorksWithEachField(t *testing.T) {
	f := newH2Front(t)
	var both, onlyHTTP1 http.Protocols
	both.SetHTTP1(true)
	both.SetHTTP2(true)
	onlyHTTP1.SetHTTP1(true)
	pings := &http.HTTP2Config{SendPingTimeout: time.Minute}
	noHTTP2 := map[string]func(string, *tls.Conn) http.RoundTripper{}
	offersHTTP2 := func() *tls.Config { return &tls.Config{NextProtos: []string{"h2", "http/1.1"}} }
	// TestGivenTransportKeepsItsDialer has the dialers. The client passes the proxy's settings on, and
	// reads only Proxy, in resolve.
	judged := []string{
		"Dial", "DialContext", "DialTLS", "DialTLSContext",
		"Proxy", "OnProxyConnectResponse", "ProxyConnectHeader", "GetProxyConnectHeader",
	}
	for _, c := range []struct {
		field    string
		given    *http.Transport
		protocol int32
	}{
		{"none", &http.Transport{}, 1},
		{"HTTP2", &http.Transport{HTTP2: pings}, 2},
		{"HTTP2", &http.Transport{HTTP2: &http.HTTP2Config{}}, 1},
		{"ForceAttemptHTTP2", &http.Transport{ForceAttemptHTTP2: true}, 2},
		{"Protocols", &http.Transport{Protocols: &both}, 2},
		{"Protocols", &http.Transport{Protocols: &onlyHTTP1, HTTP2: pings}, 1},
		{"TLSNextProto", &http.Transport{TLSNextProto: noHTTP2, HTTP2: pings}, 1},
		{"TLSClientConfig", &http.Transport{TLSClientConfig: offersHTTP2()}, 1},
		{"TLSHandshakeTimeout", &http.Transport{TLSHandshakeTimeout: time.Minute}, 1},
		{"DisableKeepAlives", &http.Transport{DisableKeepAlives: true}, 1},
		{"DisableKeepAlives", &http.Transport{DisableKeepAlives: true, HTTP2: pings}, 2},
		{"DisableCompression", &http.Transport{DisableCompression: true}, 1},
		{"MaxIdleConns", &http.Transport{MaxIdleConns: 1}, 1},
		{"MaxIdleConnsPerHost", &http.Transport{MaxIdleConnsPerHost: -1}, 1},
		{"MaxConnsPerHost", &http.Transport{MaxConnsPerHost: 1}, 1},
		{"IdleConnTimeout", &http.Transport{IdleConnTimeout: time.Minute}, 1},
		{"ResponseHeaderTimeout", &http.Transport{ResponseHeaderTimeout: time.Minute}, 1},
		{"ExpectContinueTimeout", &http.Transport{ExpectContinueTimeout: time.Minute}, 1},
		{"MaxResponseHeaderBytes", &http.Transport{MaxResponseHeaderBytes: 4096}, 1},
		{"WriteBufferSize", &http.Transport{WriteBufferSize: 16}, 1},
		{"ReadBufferSize", &http.Transport{ReadBufferSize: 16}, 1},
	} {
		judged = append(judged, c.field)
		t.Run(c.field, func(t *testing.T) {
			// The transport must trust the front as if the system did. A configuration that is set before
			// the transport's first use would turn off its automatic HTTP/2.
			c.given.CloseIdleConnections()
			if c.given.TLSClientConfig == nil {
				c.given.TLSClientConfig = &tls.Config{}
			}
			c.given.TLSClientConfig.RootCAs = f.trust().RootCAs
			offered := slices.Clone(c.given.TLSClientConfig.NextProtos)

			client := pushTwice(t, f.URL, c.given, nil)
			if got := f.protocol.Load(); got != c.protocol {
				t.Errorf("the client speaks HTTP/%d, want %d", got, c.protocol)
			}
			pinned := client.pinnedHTTP("127.0.0.1", "127.0.0.1")
			defer pinned.CloseIdleConnections()
			r, _ := http.NewRequestWithContext(mayDial(t.Context()), http.MethodGet, f.URL, nil)
			response, err := pinned.Do(r)
			if err != nil {
				t.Fatalf("with a pinned address: %v", err)
			}
			response.Body.Close()
			pushTwice(t, f.URL, c.given, f.trust())
			if got := c.given.TLSClientConfig.NextProtos; !slices.Equal(got, offered) {
				t.Errorf("the caller's transport now offers %q, and offered %q", got, offered)
			}
		})
	}
	for field := range reflect.TypeFor[http.Transport]().Fields() {
		if field.IsExported() && !slices.Contains(judged, field.Name) {
			t.Errorf("http.Transport has the new field %s", field.Name)
		}
	}
}

func TestGivenTransportKeepsItsDialer(t *testing.T) {
	f := newH2Front(t)
	plain := newRemotePort(t)
	dial := func(network, _ string) (net.Conn, error) {
		return net.Dial(network, plain.Listener.Addr().String())
	}
	dialTLS := func(network, _ string) (net.Conn, error) {
		return tls.Dial(network, f.Listener.Addr().String(), f.trust())
	}
	outranked := func(string, string) (net.Conn, error) { return nil, errors.New("wrong dialer") }
	for name, c := range map[string]struct {
		given    *http.Transport
		endpoint string
	}{
		"Dial":        {&http.Transport{Dial: dial}, nowhere(t) + "/base"},
		"DialContext": {&http.Transport{DialContext: cancelable(dial), Dial: outranked}, nowhere(t)},
		"DialTLS":     {&http.Transport{DialTLS: dialTLS}, f.URL},
		"DialTLSContext": {
			&http.Transport{DialTLSContext: cancelable(dialTLS), DialTLS: outranked}, f.URL,
		},
	} {
		t.Run(name, func(t *testing.T) {
			client := pushTwice(t, c.endpoint, c.given, nil)
			if client.lookup != nil {
				t.Error("the client resolves names that only the dialer may know")
			}
			// Only a request that identifies the node may connect.
			client.http.CloseIdleConnections()
			if _, err := client.http.Get(c.endpoint); !errors.Is(err, errNoConnection) {
				t.Errorf("a request without a connection: %v", err)
			}
		})
	}
}

func TestGivenTransportWithDialWithholdsTheToken(t *testing.T) {
	overPipes(t, func(t *testing.T) {
		p := newRemotePort(t)
		dial := httpOf(t).Transport.(*http.Transport).DialContext
		c := pushTwice(t, remoteURL, &http.Transport{
			Dial: func(network, _ string) (net.Conn, error) {
				return dial(t.Context(), network, p.Listener.Addr().String())
			},
		}, nil)
		p.refusal.Store(&requiresTLS)
		p.CloseClientConnections()
		time.Sleep(time.Second)
		if _, err := push(c, ""); !errors.Is(err, ErrNotApplied) || p.leaks.Load() > 0 {
			t.Errorf("%d leaks, and the error %v", p.leaks.Load(), err)
		}
	})
}

func TestGivenTransportClosesALateConnection(t *testing.T) {
	near, far := net.Pipe()
	connected := make(chan struct{})
	dial := cancelable(func(string, string) (net.Conn, error) {
		<-connected
		return near, nil
	})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := dial(ctx, "tcp", "node.test:80"); err != context.Canceled {
		t.Errorf("the dial returns %v", err)
	}
	close(connected)
	if _, err := far.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the other end reads %v", err)
	}
}
