package client

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// behavior is how a node of a world treats requests.
type behavior int

const (
	serves       behavior = iota
	freezes               // answers nothing, not even its status
	losesReplies          // applies a write, and never answers it
	refuses               // answers every call with no_space
	cannotCommit          // answers its status, and every call with a timeout
	trickles              // applies a write, and sends the response too slowly for any timeout
	appliesLate           // answers only its status, and applies a write just before its timeout
)

// world is a cluster behind one link, in virtual time. It carries real HTTP over pipes.
type world struct {
	rate      float64       // of the link in each direction, in bytes a second
	latency   time.Duration // added to each response
	lookup    time.Duration // of a name
	delay     time.Duration // of a node, for each call
	valueSize int           // of a response
	byName    bool          // one name has the addresses of all nodes
	balanced  bool          // the only endpoint is a load balancer, which takes the nodes in turn
	ownPool   bool          // the client uses its own transport, and not that of net/http

	retention     time.Duration // that the nodes report
	headerTimeout time.Duration // of the client's transport

	network pipes
	nodes   []string // their ports

	mu         sync.Mutex
	behaviors  []behavior
	up, down   time.Time // at which the link is free again
	generation int       // connections of earlier generations are dead
	dials      int
	copies     []*receivedCopy
	executions int
	txns       int // renewals and releases of locks, which do not count as executions
	keys       map[string]bool
}

// receivedCopy is the time during which a call was open at a node.
type receivedCopy struct{ from, to time.Time }

// start starts the nodes, and returns a client for them.
func (w *world) start(t *testing.T, timeout time.Duration) *Client {
	w.network.listeners = map[string]*pipeListener{}
	w.keys = map[string]bool{}
	var endpoints, addresses []string
	for i := range w.behaviors {
		listener := w.network.listen()
		server := &http.Server{ErrorLog: quiet}
		server.Handler = http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			w.serve(i, out, r)
		})
		go server.Serve(listener)
		t.Cleanup(func() { server.Close() })
		w.nodes = append(w.nodes, listener.Addr().String())
		endpoints = append(endpoints, fmt.Sprintf("node%d:1", i))
		addresses = append(addresses, fmt.Sprintf("10.0.0.%d", i))
	}
	if w.byName {
		endpoints = []string{"all:1"}
	}
	if w.balanced {
		endpoints = endpoints[:1]
	}
	base := &http.Transport{DialContext: w.dial, MaxIdleConnsPerHost: maxIdleConns}
	base.ResponseHeaderTimeout = w.headerTimeout
	c, err := New(Options{
		Endpoints: endpoints, Fixed: true, Timeout: timeout, KeepReplies: true,
		HTTP: &http.Client{Transport: base},
	})
	if err != nil {
		t.Fatal(err)
	}
	if w.ownPool {
		c.http.Transport = newTransport(c.baseTransport(), nil)
	}
	c.lookup = func(ctx context.Context, name string) ([]string, error) {
		ctxtime.Sleep(ctx, w.lookup)
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case name == "all":
			return addresses, nil
		}
		return []string{"10.0.0." + strings.TrimPrefix(name, "node")}, nil
	}
	t.Cleanup(c.Close)
	return c
}

func (w *world) dial(ctx context.Context, network, address string) (net.Conn, error) {
	var i int
	if _, err := fmt.Sscanf(address, "10.0.0.%d:1", &i); err != nil {
		fmt.Sscanf(address, "node%d:1", &i)
		ctxtime.Sleep(ctx, w.lookup)
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	w.mu.Lock()
	if w.balanced {
		i = w.dials % len(w.nodes)
	}
	w.dials++
	w.mu.Unlock()
	far, err := w.network.dial(ctx, network, w.nodes[i])
	if err != nil {
		return nil, err
	}
	near, middle := net.Pipe()
	w.mu.Lock()
	defer w.mu.Unlock()
	go w.carry(far, middle, &w.up, w.generation)
	go w.carry(middle, far, &w.down, w.generation)
	return near, nil
}

// carry copies one direction of a connection. All connections take turns on the link.
func (w *world) carry(to, from net.Conn, linkFree *time.Time, generation int) {
	defer to.Close()
	defer from.Close()
	packet := make([]byte, 8<<10)
	for {
		n, err := from.Read(packet)
		if err != nil {
			return
		}
		w.mu.Lock()
		wait := max(0, time.Until(*linkFree)) + time.Duration(float64(n)/w.rate*float64(time.Second))
		*linkFree = time.Now().Add(wait)
		isDead := generation < w.generation
		w.mu.Unlock()
		time.Sleep(wait)
		if isDead {
			continue
		}
		if _, err := to.Write(packet[:n]); err != nil {
			return
		}
	}
}

// forgetConnections makes all open connections drop their bytes, without a reset.
func (w *world) forgetConnections() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.generation++
}

func (w *world) serve(node int, out http.ResponseWriter, r *http.Request) {
	w.mu.Lock()
	behavior := w.behaviors[node]
	w.mu.Unlock()
	if r.URL.Path == "/v1/status" && behavior != freezes {
		ctxtime.Sleep(r.Context(), w.latency)
		says(200, fmt.Sprintf(`{"cluster_id":"c","node_id":%d,"health":"ok",`+
			`"settings":{"request_retention_ms":%d}}`, node+1, w.retention.Milliseconds()))(out, r)
		return
	}
	if r.Method == http.MethodGet && r.URL.Path != "/v1/call" && r.URL.Path != "/v1/status" {
		// A lock watches and reads its key.
		hangs(out, r)
		return
	}
	if id, ok := strings.CutPrefix(r.URL.Path, "/v1/requests/"); ok {
		answer := w.resolve(id, behavior)
		ctxtime.Sleep(r.Context(), w.latency)
		answer(out, r)
		return
	}
	timeout, _ := time.ParseDuration(r.Header.Get("Drystone-Timeout"))
	deadline := time.Now().Add(timeout)
	if r.URL.Path != "/v1/status" {
		defer w.receive()()
	}
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return
	}
	answer := w.execute(r, behavior, deadline)
	ctxtime.Sleep(r.Context(), w.latency)
	answer(out, r)
}

// receive records a copy of a call, until the function that it returns is called.
func (w *world) receive() (end func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	received := &receivedCopy{from: time.Now()}
	w.copies = append(w.copies, received)
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		received.to = time.Now()
	}
}

// execute returns a node's answer to a call. A write is applied even if its node times out.
func (w *world) execute(r *http.Request, behavior behavior, deadline time.Time) step {
	key, _ := ParseKey(r.Header.Get("Idempotency-Key"))
	switch behavior {
	case freezes:
		return hangs
	case cannotCommit:
		ctxtime.Sleep(r.Context(), time.Until(deadline))
		return fails(504, codeOutcomeUnknown, OutcomeUnknown)
	case appliesLate:
		if r.Method != http.MethodGet {
			time.AfterFunc(time.Until(deadline), func() { w.apply(r.URL.Path, key) })
		}
		return hangs
	}
	timesOut := time.Until(deadline) < w.delay
	if behavior != refuses && r.Method != http.MethodGet {
		w.apply(r.URL.Path, key)
	}
	ctxtime.Sleep(r.Context(), min(w.delay, time.Until(deadline)))
	switch {
	case behavior == losesReplies:
		return hangs
	case timesOut:
		return fails(504, codeOutcomeUnknown, OutcomeUnknown)
	case behavior == refuses:
		return fails(503, "no_space", OutcomeNotApplied)
	case behavior == trickles:
		return trickle
	case r.URL.Path != "/v1/call": // a step of a lock
		return says(200, `{"revision":"r1","succeeded":true}`)
	}
	body := `"` + strings.Repeat("x", w.valueSize) + `"`
	return says(200, body, "Content-Length", fmt.Sprint(len(body)))
}

func trickle(out http.ResponseWriter, r *http.Request) bool {
	says(200, `"`, "Content-Length", "500000")(out, r)
	for r.Context().Err() == nil {
		io.WriteString(out, "x")
		out.(http.Flusher).Flush()
		ctxtime.Sleep(r.Context(), 100*time.Millisecond)
	}
	return true
}

// resolve returns a node's answer to Fence or Forget.
func (w *world) resolve(id string, behavior behavior) step {
	if behavior != serves {
		return hangs
	}
	id, isFence := strings.CutSuffix(id, "/fence")
	key, _ := ParseKey(id)
	w.mu.Lock()
	defer w.mu.Unlock()
	outcome := OutcomeFenced
	if w.keys[key] {
		outcome = OutcomeApplied
	}
	w.keys[key] = isFence
	return says(200, fmt.Sprintf(`{"outcome":%q}`, outcome))
}

func (w *world) apply(path, key string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if path == "/v1/txn" {
		w.txns++
	} else if key == "" || !w.keys[key] {
		w.executions++
	}
	w.keys[key] = true
}

// firstOverlap returns the first time at which a call was open at two nodes, or zero.
func (w *world) firstOverlap() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, later := range w.copies {
		for _, earlier := range w.copies[:i] {
			if earlier.to.After(later.from) {
				return later.from
			}
		}
	}
	return time.Time{}
}
