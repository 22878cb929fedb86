package web_test

import (
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// plainToTLSPort moves the front to a port with TLS, and sends a plain request there.
func plainToTLSPort(f *apitest.Server) apitest.Reply {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		f.T.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	server := web.NewServer(f.API, f.API.IsHot, log)
	go server.Serve(f.API.ListenTLS(listener, f.Conns, &tls.Config{}))
	f.T.Cleanup(func() { server.Close() })
	f.Address = listener.Addr().String()
	return malformed("GET /v1/status" + toLocal + "\r\n")(f)
}

// forwarded records the URLs of the requests that a node sends to other nodes.
type forwarded chan string

func (f forwarded) RoundTrip(r *http.Request) (*http.Response, error) {
	f <- r.URL.Scheme + "://" + r.URL.Host
	return nil, net.ErrClosed
}

func TestTokenFromTLSIsForwardedOverTLS(t *testing.T) {
	for _, c := range []struct{ scheme, token, advertised, want string }{
		{"https", "secret", "b:1", "https://b:1"},
		{"https", "secret", "http://b:1/path", "https://b:1"},
		{"https", "", "b:1", "http://b:1"},
		{"http", "secret", "b:1", "http://b:1"},
		{"http", "", "https://b:1", "https://b:1"},
	} {
		service, others := webtest.New(), make(forwarded, 1)
		service.With(func(s *webtest.Service) {
			s.View.Members = []api.MemberStatus{{ID: 2, HTTP: c.advertised}}
		})
		r := httptest.NewRequest(http.MethodGet, c.scheme+"://localhost/v1/faults", nil)
		if c.token != "" {
			r.Header.Set("Authorization", "Bearer "+c.token)
		}
		webtest.NewAPIWith(service, gateway.Config{Application: *apitest.Application},
			web.Config{Others: others}).
			ServeHTTP(httptest.NewRecorder(), r)
		close(others)
		if got := <-others; got != c.want {
			t.Errorf("%+v: forwarded to %q", c, got)
		}
	}
}

// plainRefuser stands for a node that requires TLS. It receives each request's token.
type plainRefuser chan string

func (p plainRefuser) RoundTrip(r *http.Request) (*http.Response, error) {
	p <- r.Header.Get("Authorization")
	return &http.Response{StatusCode: http.StatusBadRequest, Body: http.NoBody}, nil
}

func TestForwardedTokenAvoidsAPortThatRequiresTLS(t *testing.T) {
	for _, path := range []string{"/v1/faults", "/v1/status/members"} {
		service, other := webtest.New(), make(plainRefuser, 2)
		service.With(func(s *webtest.Service) {
			s.View.Members = []api.MemberStatus{{ID: 2, HTTP: "b:1"}}
		})
		r := httptest.NewRequest(http.MethodGet, "http://localhost"+path, nil)
		r.Header.Set("Authorization", "Bearer secret")
		webtest.NewAPIWith(service, gateway.Config{Application: *apitest.Application},
			web.Config{Others: other}).
			ServeHTTP(httptest.NewRecorder(), r)
		if len(other) != 1 || <-other != "" {
			t.Errorf("%s: the other node did not get exactly one request, without the token", path)
		}
	}
}
