package client

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// node is a server that answers by a script: one step for each request, and the last step for all
// further ones. Requests for its identity are answered apart from the script.
type node struct {
	*httptest.Server
	about  atomic.Value // string: its status
	number int          // as a member

	mu    sync.Mutex
	steps []step
	seen  []seen
}

// step answers one request. If it returns false, the connection breaks.
type step func(w http.ResponseWriter, r *http.Request) bool

// seen is a request that the node has received.
type seen struct {
	method, uri, body string
	header            http.Header
}

func newNode(t *testing.T, steps ...step) *node {
	t.Helper()
	n := &node{steps: steps}
	n.about.Store(`{"cluster_id":"c","node_id":1,"health":"ok"}`)
	n.Server = serve(t, n)
	return n
}

func (n *node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.RequestURI == "/v1/status" {
		w.Header().Set("Drystone-Index", "1")
		io.WriteString(w, n.about.Load().(string))
		return
	}
	body, _ := io.ReadAll(r.Body)
	n.mu.Lock()
	n.seen = append(n.seen, seen{r.Method, r.RequestURI, string(body), r.Header.Clone()})
	do := n.steps[0]
	if len(n.steps) > 1 {
		n.steps = n.steps[1:]
	}
	n.mu.Unlock()
	if !do(w, r) {
		panic(http.ErrAbortHandler)
	}
}

func (n *node) requests() []seen {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.seen
}

// says answers like a node, with a JSON body.
func says(status int, body string, headers ...string) step {
	return page(status, body, append([]string{"Drystone-Index", "0"}, headers...)...)
}

// page answers like any web server.
func page(status int, body string, headers ...string) step {
	return func(w http.ResponseWriter, _ *http.Request) bool {
		for i := 0; i < len(headers); i += 2 {
			w.Header().Set(headers[i], headers[i+1])
		}
		w.WriteHeader(status)
		io.WriteString(w, body)
		return true
	}
}

// fails answers with an error.
func fails(status int, code, outcome string) step {
	body := `{"code":"` + code + `","title":"T","status":0,"detail":"Cause of ` + code + `.",` +
		`"outcome":"` + outcome + `","request_id":"r","retry_safe":true,"next":"Do it."}`
	return says(status, body, "Content-Type", "application/problem+json")
}

func breaks(http.ResponseWriter, *http.Request) bool { return false }

// hangs sends no answer until the client gives up.
func hangs(_ http.ResponseWriter, r *http.Request) bool {
	<-r.Context().Done()
	return false
}

// nowhere returns an address that refuses connections, since nothing listens there.
func nowhere(t *testing.T) string {
	t.Helper()
	l := listen(t)
	defer l.Close()
	return "http://" + l.Addr().String()
}

func newClient(t *testing.T, timeout time.Duration, endpoints ...string) *Client {
	t.Helper()
	c, err := New(Options{Endpoints: endpoints, Timeout: timeout, HTTP: httpOf(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// oneKey checks that all requests had the same key, and returns it without quotes.
func oneKey(t *testing.T, requests []seen) string {
	t.Helper()
	key := ""
	for i, r := range requests {
		k := r.header.Get("Idempotency-Key")
		if i > 0 && k != key || len(k) < 3 || !strings.HasPrefix(k, `"`) || !strings.HasSuffix(k, `"`) {
			t.Errorf("request %d has the key %s, the one before %s", i, k, key)
		}
		key = k
	}
	return strings.Trim(key, `"`)
}

// quiet discards the errors that tests provoke in servers.
var quiet = log.New(io.Discard, "", 0)
