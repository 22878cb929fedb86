package httpclient

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// Both addresses lead to one server, which treats the first request as a bad node would.
func TestStatusAsksEachAddress(t *testing.T) {
	original := lookupHost
	t.Cleanup(func() { lookupHost = original })
	lookupHost = func(context.Context, string) ([]string, error) {
		return []string{"127.0.0.1", "::ffff:127.0.0.1"}, nil
	}
	for name, bad := range map[string]http.HandlerFunc{
		"hangs":      func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"is no node": http.NotFound,
		"is cut off": func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"node_id":1}`) },
	} {
		var requests atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if host, _, _ := net.SplitHostPort(r.Host); host != "store.invalid" {
				t.Errorf("the host is %s", r.Host)
			}
			if requests.Add(1) == 1 {
				bad(w, r)
				return
			}
			fmt.Fprint(w, `{"node_id":2,"leader_id":2}`)
		}))
		_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
		s, err := Status(t.Context(), "http://store.invalid:"+port, Credentials{NoProxy: true})
		if err != nil || s.NodeID != 2 {
			t.Errorf("one address %s: %+v, %v", name, s, err)
		}
		server.Close()
	}
}
