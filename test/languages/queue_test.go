package languages

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// queue is the stack "jobs", as one node serves it.
type queue struct {
	t      *testing.T
	node   *proc.Node
	client *client.Client
}

// startQueue starts a cluster of one node.
func startQueue(t *testing.T) queue {
	return newQueue(t, e2e.StartUpgraded(t, proc.Options{Nodes: 1}).Node(1))
}

func newQueue(t *testing.T, n *proc.Node) queue {
	return queue{t, n, e2e.NewClient(t, time.Minute, n.URL())}
}

func (q queue) push(values ...string) {
	q.t.Helper()
	for _, value := range values {
		_, err := e2e.PushValue(q.client, "jobs", value, client.WriteOptions{})
		must(q.t, err)
	}
}

// counts are the numbers of a queue's jobs, from GET /v1/queues.
type counts struct{ Waiting, Reserved, Delayed, Dead, Done, Failed int }

// counts returns the queue's counts, or zeros if the node does not report them.
func (q queue) counts() counts { return q.countsOf("jobs") }

// countsOf is like counts for another stack of the queue's node.
func (q queue) countsOf(stack string) counts {
	var reply struct{ Queues []counts }
	err := json.Unmarshal([]byte(q.node.Get("/v1/queues?prefix="+stack)), &reply)
	if err != nil || len(reply.Queues) == 0 {
		return counts{}
	}
	return reply.Queues[0]
}

func (q queue) awaitCounts(want counts) {
	q.t.Helper()
	poll.Eventually(q.t, fmt.Sprintf("the queue has %+v", want), func() bool {
		return q.counts() == want
	}, poll.Report(func() any { return q.counts() }))
}

// wantDeadError fails the test unless the error of a dead letter contains a string.
func (q queue) wantDeadError(want string) {
	q.t.Helper()
	if dead := q.node.Get("/v1/stacks/jobs/dead"); !strings.Contains(dead, want) {
		q.t.Errorf("the dead letters lack the error %q: %s", want, dead)
	}
}

// lease returns the queue's only lease.
func (q queue) lease() client.Lease {
	q.t.Helper()
	list, err := q.client.Leases(q.t.Context(), "jobs", client.LeasesOptions{})
	must(q.t, err)
	if len(list.Leases) != 1 {
		q.t.Fatalf("the queue has %d leases, want 1", len(list.Leases))
	}
	return list.Leases[0]
}

// exchange is a request that has arrived at a proxy.
type exchange struct {
	http.ResponseWriter
	operation string // the last segment of the path, such as "reserve"
	key       string // the idempotency key
	remote    string // the address of the client's connection
	body      []byte
	forward   func(http.ResponseWriter) // sends the request to the node, and writes the node's reply
}

// startProxy returns the URL of a proxy for the queue's node. handle decides what happens to each
// request.
func (q queue) startProxy(handle func(exchange)) string {
	target, err := url.Parse(q.node.URL())
	must(q.t, err)
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		handle(exchange{
			ResponseWriter: w, operation: path.Base(r.URL.Path), body: body, remote: r.RemoteAddr,
			key:     r.Header.Get("Idempotency-Key"),
			forward: func(w http.ResponseWriter) { proxy.ServeHTTP(w, r) },
		})
	}))
	q.t.Cleanup(server.Close)
	return server.URL
}

// startStickyBalancer returns the URL of a load balancer whose first connection stays at a cut-off
// node. Later connections reach the queue's node.
func (q queue) startStickyBalancer() string {
	var first atomic.Value
	return q.startProxy(func(e exchange) {
		first.CompareAndSwap(nil, e.remote)
		if first.Load() == e.remote {
			http.Error(e, `{"code":"no_leader"}`, http.StatusServiceUnavailable)
			return
		}
		e.forward(e.ResponseWriter)
	})
}
