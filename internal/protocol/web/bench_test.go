package web_test

import (
	"bytes"
	"context"
	"log/slog"
	"math"
	"net"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/node/sockets"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// repeater is a node that, once frozen, repeats its last result without an allocation.
type repeater struct {
	*webtest.Service
	last     node.Attempt
	lastRead api.ReadResult
	frozen   bool
}

func (r *repeater) Submit(ctx context.Context, call *node.Attempt) {
	if !r.frozen {
		r.Service.Submit(ctx, call)
		r.last = *call
		if call.Read != nil {
			r.lastRead = call.Read.Result
		}
	}
	call.Result, call.ID = r.last.Result, r.last.ID
	if call.Read != nil {
		call.Read.Result = r.lastRead
	}
}

const curlHead = " HTTP/1.1\r\nHost: 127.0.0.1:12380\r\nUser-Agent: curl/8.14.1\r\nAccept: */*\r\n"

var curlValue = "Content-Length: 128\r\nContent-Type: application/x-www-form-urlencoded\r\n\r\n" +
	strings.Repeat("v", 128)

// hotRequests has the most common requests, with the allocations that each may take between the
// socket and the node. A request depends on the state that those before it leave.
var hotRequests = []struct {
	name, text  string
	allocations float64
}{
	{"push", "POST /v1/stacks/jobs/push" + curlHead + curlValue, 7},
	{"pop", "POST /v1/stacks/jobs/pop" + curlHead + "\r\n", 7},
	{"put", "PUT /v1/kv/colour" + curlHead + curlValue, 7},
	{"get", "GET /v1/kv/colour" + curlHead + "\r\n", 6},
	{"keyed", "POST /v1/stacks/jobs/push" + curlHead + "Drystone-Timeout: 4900ms\r\n" +
		"Idempotency-Key: \"slot:ABC:12\"\r\n" + curlValue, 6},
	{"announced", "POST /v1/stacks/jobs/push" + curlHead + "Idempotency-Key: \"slot:ABC:13\"\r\n" +
		"Content-Type: application/octet-stream; action=Idempotency-Key\r\n" +
		"Drystone-Requires: Idempotency-Key\r\nContent-Length: 1\r\n\r\nv", 6},
}

// repeatRequest serves hotRequests up to the i-th over TCP, and returns a function that sends that
// one again. The function itself does not allocate.
func repeatRequest(t testing.TB, i int) func() {
	node, log := &repeater{Service: webtest.New()}, slog.New(slog.DiscardHandler)
	a := web.New(gateway.New(node, gateway.Config{Application: *apitest.Application}),
		web.Config{Routes: storehttp.Routes})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := web.NewServer(a, a.IsHot, log)
	go server.Serve(web.Listen(listener, gateway.NewConnections(sockets.Descriptors, log)))
	t.Cleanup(func() { server.Close() })
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	var request []byte
	response := make([]byte, 4096)
	send := func() {
		conn.Write(request)
		if n, err := conn.Read(response); !bytes.HasPrefix(response[:n], []byte("HTTP/1.1 20")) {
			t.Fatalf("%s: %v", response[:n], err)
		}
	}
	for _, r := range hotRequests[:i+1] {
		request = []byte(r.text)
		send()
	}
	node.frozen = true
	return send
}

// countAllocations returns the allocations of one call of send. Under the race detector, sync.Pool
// drops values at random, so the call with the fewest counts there, instead of the average.
func countAllocations(send func()) float64 {
	const calls = 200
	if !slow.RaceEnabled {
		return testing.AllocsPerRun(calls, send)
	}
	fewest := math.Inf(1)
	for range calls {
		fewest = min(fewest, testing.AllocsPerRun(1, send))
	}
	return fewest
}

func TestHotRequestAllocations(t *testing.T) {
	for i, r := range hotRequests {
		if got := countAllocations(repeatRequest(t, i)); got > r.allocations {
			t.Errorf("%s: %v allocations, want at most %v", r.name, got, r.allocations)
		}
	}
}

// BenchmarkHotRequest measures a request from the client's socket to the node and back.
func BenchmarkHotRequest(b *testing.B) {
	for i, r := range hotRequests {
		b.Run(r.name, func(b *testing.B) {
			send := repeatRequest(b, i)
			b.ReportAllocs()
			for b.Loop() {
				send()
			}
		})
	}
}
