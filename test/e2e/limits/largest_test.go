package limits

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var (
	largestClients = flag.Int("largest.clients", 60, "clients of TestLargest for each request")
	largestFor     = flag.Duration("largest.for", time.Second/2, "how long they stay connected")
)

// TestLargest sends the largest request of each operation, and the request with its largest reply,
// from many clients that read slowly or never, to three nodes that have 512 MiB each. No node ends,
// an ordinary client is answered meanwhile, and all nodes restart under the same limit.
func TestLargest(t *testing.T) {
	slow.Nightly(t)
	var o proc.Options
	o.Binary = withMemory(t, proc.Binary(t), 512)
	c := limited{proc.Start(t, o), t}
	for _, operation := range native.Operations.All {
		if c.fill(); operation.Name == "delayed" {
			c.fillWith(inADay)
		}
		for _, r := range pastLimits(t, operation) {
			status, body := c.send(c.Node(1), r.rawRequest)
			if status != 400 && status != 413 || !strings.Contains(body, r.limit) {
				t.Errorf("%s past the limit of %s: %d %.300s", operation.Name, r.limit, status, body)
			}
		}
		// The first has the largest reply, and the second also the largest body.
		r := largestOf(t, operation, "")
		c.crowd(operation.Name, r)
		if !operation.Read {
			r = r.padded(maxBodyBytes)
			c.crowd(operation.Name+", padded", r)
		}
		// It is legal: only the state, or the load, may refuse it.
		if status, body := c.send(c.Node(2), r.withoutWait()); status < 200 || status == 400 ||
			status == 413 || status >= 500 {
			t.Errorf("the largest %s gets %d %.300s", operation.Name, status, body)
		}
	}
	push := largestOf(t, native.Operations.Named("push"), "")
	for _, delay := range []string{inADay, `"delay_ms":1,`} {
		c.fill()
		c.crowd("push with "+delay, rawRequest{"POST", push.path, "{" + delay + push.body[1:], ""})
	}
	group := fmt.Sprintf(`{"group":%q,"group_concurrency":%d,`,
		strings.Repeat("x", keyspace.MaxUniqueBytes), keyspace.MaxLimit)
	groupPush := rawRequest{"POST", push.path, group + push.body[1:], ""}
	c.fill()
	c.until200(groupPush)
	c.crowd("push with a group", groupPush)
	c.fill()
	c.until200(rawRequest{"POST", "/v1/stacks/" + largeName("stack") + "/pop", `{"count":16}`, "kept"})
	c.crowd("a stored reply", rawRequest{method: "GET", path: "/v1/requests/kept"})
	c.crowd("listObjects", rawRequest{method: "GET", path: "/v1/objects"})
	c.crowd("readObject", rawRequest{method: "GET", path: "/v1/objects/" + largeName("stack")})
	c.crowd("events", rawRequest{method: "GET", path: "/v1/events?past_ms=600000"})
	var puts sync.WaitGroup
	puts.Go(func() {
		for range 40 {
			c.send(c.Node(1), rawRequest{"PUT", "/v1/kv/watched", `{"value":` + largeValue + "}", ""})
		}
	})
	c.crowd("watch", rawRequest{method: "GET", path: "/v1/watch"})
	puts.Wait()
	c.restart()
	c.crowd("after the restart", largestOf(t, native.Operations.Named("items"), ""))
}

// withMemory returns a script that runs a binary with so many MiB of memory.
func withMemory(t *testing.T, binary string, mib int) string {
	if runtime.GOOS != "linux" {
		slow.Lacks(t, "Linux, whose ulimit -d bounds the heap")
	}
	path := filepath.Join(t.TempDir(), "limited")
	script := fmt.Sprintf("#!/bin/sh\nulimit -d %d && exec '%s' \"$@\"\n", mib<<10, binary)
	if err := os.WriteFile(path, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// limited is a cluster whose nodes have little memory.
type limited struct {
	*proc.Cluster
	t *testing.T
}

// restart kills all nodes, and starts them under the same limit.
func (c limited) restart() {
	for _, n := range c.Nodes {
		c.t.Logf("node %d had %d MiB at most, and mapped %d", n.ID, peakRSS(n), mappedMiB(n))
		n.Kill()
	}
	for _, n := range c.Nodes {
		n.Start()
	}
	c.WaitReady()
}

// fill leaves a stack, a key and a decision that have the largest replies, and nothing else.
func (c limited) fill() { c.fillWith("") }

const inADay = `"delay_ms":86400000,`

// fillWith is like fill, with further fields for the pushes.
func (c limited) fillWith(fields string) {
	stack, value := "/v1/stacks/"+largeName("stack"), `{"value":`+largeValue+"}"
	push := rawRequest{"POST", stack + "/push", "{" + fields + `"values":[` + largeValue + "]}", ""}
	c.until200(slices.Concat(
		[]rawRequest{{method: "DELETE", path: stack}}, slices.Repeat([]rawRequest{push}, 20),
		[]rawRequest{
			{"PUT", "/v1/kv/" + largeName("key"), value, ""},
			{"POST", "/v1/decide/" + largeName("decision"), value, ""},
		})...)
}

// until200 retries a series of requests from its start while the node is still busy with the
// clients before, whose late writes may use up the quota again.
func (c limited) until200(series ...rawRequest) {
	c.t.Helper()
	poll.Succeeds(c.t, "a series of requests succeeds", func() error {
		for _, r := range series {
			status, body := c.send(c.Node(1), r)
			if status != 200 && status != 201 && (status != 404 || r.method != "DELETE") {
				c.alive(r.method)
				return fmt.Errorf("%s %.30s: %d %.300s", r.method, r.path, status, body)
			}
		}
		return nil
	}, poll.Every(100*time.Millisecond))
}

func (c limited) send(n *proc.Node, r rawRequest) (status int, body string) {
	return sendWithin("60s", n, r)
}

func sendWithin(timeout string, n *proc.Node, r rawRequest) (status int, body string) {
	request, err := http.NewRequest(r.method, n.URL()+r.path, strings.NewReader(r.body))
	if err != nil {
		return 0, err.Error()
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Drystone-Timeout", timeout)
	if r.key != "" {
		request.Header.Set("Idempotency-Key", r.key)
	}
	reply, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer reply.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(reply.Body, 4096))
	return reply.StatusCode, string(text)
}

func (c limited) alive(when string) {
	c.t.Helper()
	for _, n := range c.Nodes {
		if log := n.Log(); !n.Running() {
			at := max(0, strings.Index(log, "fatal error"))
			c.t.Fatalf("%s: node %d has ended: %.200s", when, n.ID, log[at:])
		}
	}
}

// crowd sends a request from many clients at once, and meanwhile uses each node as an ordinary
// client would.
func (c limited) crowd(name string, r rawRequest) {
	c.t.Helper()
	head := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"+
		"Content-Length: %d\r\n\r\n", r.method, r.path, len(r.body))
	c.crowdOf(name, func(ctx context.Context, n *proc.Node, reads bool) {
		stall(ctx, n.HTTP, reads, head, r.body)
	})
}

func (c limited) crowdOf(name string, client func(_ context.Context, _ *proc.Node, reads bool)) {
	c.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	for i := range *largestClients {
		clients.Go(func() { client(ctx, c.Nodes[i%3], i%2 == 0) })
	}
	var longest time.Duration
	again := time.Tick(50 * time.Millisecond)
	for end, i := time.Now().Add(*largestFor), 0; i < 3 || time.Now().Before(end); i++ {
		<-again
		for _, ordinary := range []rawRequest{
			{"POST", "/v1/stacks/ordinary/push", `{"values":["1"]}`, fmt.Sprint(time.Now().UnixNano())},
			{"POST", "/v1/stacks/ordinary/pop", "", fmt.Sprint("pop", time.Now().UnixNano())},
		} {
			began := time.Now()
			status, body := c.send(c.Nodes[i%3], ordinary)
			// A crowd that adds data fills the quota. Pushes are then refused, and reads go on.
			full := status == 429 && strings.Contains(body, `"no_space"`) &&
				strings.HasSuffix(ordinary.path, "/push")
			if full {
				status, body = c.send(c.Nodes[i%3], rawRequest{method: "GET", path: "/v1/stacks/ordinary"})
			}
			if status != 200 {
				c.alive(name)
				c.t.Fatalf("%s: an ordinary client gets %d %s", name, status, body)
			}
			if longest = max(longest, time.Since(began)); full {
				break
			}
		}
	}
	c.alive(name)
	c.t.Logf("%-22s an ordinary request took %v at most", name, longest.Round(time.Millisecond))
}

// stall sends a request, and reads its reply slowly or not at all until ctx ends. The node may
// refuse the request or close the connection, so errors are expected.
func stall(ctx context.Context, address string, reads bool, request ...string) {
	if conn, err := net.Dial("tcp", address); err == nil {
		stallOn(ctx, conn, reads, request...)
	}
}

func stallOn(ctx context.Context, conn net.Conn, reads bool, request ...string) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	for _, part := range request {
		io.Copy(conn, io.LimitReader(strings.NewReader(part), int64(len(part)))) // in pieces
	}
	for again := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-again {
		if reads {
			io.CopyN(io.Discard, conn, 32<<10)
		}
	}
}
