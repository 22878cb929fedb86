package httpclient

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

// port responds to every request with one status, and records the requests.
type port struct {
	status   int
	location string
	requests []string
}

func (p *port) RoundTrip(r *http.Request) (*http.Response, error) {
	p.requests = append(p.requests, r.URL.Path+" "+r.Header.Get("Authorization"))
	w := httptest.NewRecorder()
	w.Header().Set("Location", p.location)
	w.WriteHeader(p.status)
	return w.Result(), nil
}

func TestTokenGuard(t *testing.T) {
	const check, request = "/base/livez ", "/base/v1/status Bearer secret"
	for _, c := range []struct {
		origin string
		port   port
		want   []string
	}{
		{"http://node.test", port{status: 200}, []string{check, request}},
		{"http://node.test", port{status: 404}, []string{check, request}},
		{"http://node.test", port{status: 400}, []string{check}},
		{"http://node.test", port{status: 502}, []string{check}},
		{"http://node.test", port{status: 301, location: "https://node.test"}, []string{check}},
		{"https://node.test", port{status: 200}, []string{request}},
		{"http://127.0.0.1:1", port{status: 200}, []string{request}},
	} {
		Default.Transport = &c.port
		response, err := Do(t.Context(), http.MethodGet, c.origin+"/base/v1/status",
			Credentials{Token: "secret"}, nil)
		Default.Transport = nil
		if isRedirect := c.port.location != ""; (err != nil) != isRedirect {
			t.Fatalf("%s with status %d returns %v", c.origin, c.port.status, err)
		}
		if err == nil {
			response.Body.Close()
			if response.StatusCode != c.port.status {
				t.Errorf("the caller gets status %d, want %d", response.StatusCode, c.port.status)
			}
		}
		if !slices.Equal(c.port.requests, c.want) {
			t.Errorf("%s with status %d got %q, want %q", c.origin, c.port.status, c.port.requests, c.want)
		}
	}
}
