// Package bench sends requests to a running cluster and measures how fast it answers. Each
// connection sends its next request when it has the reply to the last one.
//
// Client and nodes often run on one machine, so the client must use little processor time. It has
// no net/http client: each connection writes the same bytes again and again.
package bench

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

// Options say what to send, and for how long.
type Options struct {
	Endpoints   []string // host:port; connections take them in turn
	Token       string
	TLS         *tls.Config // nil for plain HTTP
	Connections int
	ValueBytes  int
	Keyed       bool // each request has an idempotency key of its own
	Pops        bool // a pop follows each push
	WarmUp, For time.Duration
	Timeout     time.Duration // of one request
}

// Result is what the connections saw after the warm-up.
type Result struct {
	Seconds float64        `json:"seconds"`
	Push    Calls          `json:"push"`
	Pop     *Calls         `json:"pop,omitempty"`
	Errors  map[string]int `json:"errors"` // by code
}

// Calls sums up the requests of one kind that were applied.
type Calls struct {
	Count     int     `json:"count"`
	PerSecond float64 `json:"per_second"`
	P50       float64 `json:"p50_ms"`
	P99       float64 `json:"p99_ms"`
	Max       float64 `json:"max_ms"`
}

// grace is how long the last replies may take beyond the timeout of a request.
const grace = 5 * time.Second

// Run pushes to a stack of its own, and deletes it in the end. An error says that nothing was
// measured. When ctx ends, the result is of the time until then.
func Run(ctx context.Context, o Options) (*Result, error) {
	if len(o.Endpoints) == 0 || o.Connections < 1 {
		return nil, errors.New("the benchmark needs at least one endpoint and one connection")
	}
	stack := "bench-" + rand.Text()
	begin := time.Now().Add(o.WarmUp)
	end := begin.Add(o.For)
	give := end.Add(o.Timeout + grace)
	workers := make([]*worker, o.Connections)
	for i := range workers {
		workers[i] = &worker{
			address: o.Endpoints[i%len(o.Endpoints)], tls: o.TLS, begin: begin, end: end, give: give,
			errors: map[string]int{}, requests: []*request{pushRequest(o, stack, i)},
		}
		if o.Pops {
			workers[i].requests = append(workers[i].requests, popRequest(o, stack, i))
		}
	}
	c, err := connect(ctx, workers[0].address, o.TLS, give)
	if err != nil {
		return nil, err
	}
	c.Close()
	var all sync.WaitGroup
	for _, w := range workers {
		all.Go(func() { w.run(ctx) })
	}
	all.Wait()
	measured := min(time.Since(begin), o.For)
	if measured <= 0 {
		return nil, errors.New("interrupted during the warm-up")
	}
	return sum(o, workers, measured), remove(o, stack)
}

// worker is one connection.
type worker struct {
	address          string
	tls              *tls.Config
	begin, end, give time.Time // of the measurement; give is when to give up
	requests         []*request
	errors           map[string]int
}

func (w *worker) run(ctx context.Context) {
	for ctx.Err() == nil && time.Now().Before(w.end) {
		if code := w.connection(ctx); code != "" {
			w.fail(ctx, code)
		}
	}
}

// connection sends requests until the end, or until the connection fails: then it returns a code.
func (w *worker) connection(ctx context.Context) string {
	c, err := connect(ctx, w.address, w.tls, w.give)
	if err != nil {
		return "no_connection"
	}
	defer c.Close()
	replies := newReplies(c)
	sent := time.Now()
	for i := 0; ; i++ {
		r := w.requests[i%len(w.requests)]
		if _, err := c.Write(r.next()); err != nil {
			return "connection_lost"
		}
		code, err := replies.next()
		now := time.Now()
		switch {
		case err != nil:
			return "no_reply"
		case now.After(w.end), ctx.Err() != nil:
			return "" // and nothing of this run is under way any more
		case code != "":
			w.fail(ctx, code)
			now = time.Now()
		case sent.After(w.begin):
			r.took.add(now.Sub(sent))
		}
		sent = now
	}
}

// fail counts an error, and waits a little, so that a node that refuses at once does not get too
// many requests.
func (w *worker) fail(ctx context.Context, code string) {
	if time.Now().After(w.begin) {
		w.errors[code]++
	}
	select {
	case <-ctx.Done():
	case <-time.After(10 * time.Millisecond):
	}
}

// connect dials. It sets one deadline for the whole life of the connection, which costs least.
func connect(ctx context.Context, address string, config *tls.Config, give time.Time) (
	net.Conn, error,
) {
	d := &net.Dialer{Timeout: grace}
	dial := d.DialContext
	if config != nil {
		dial = (&tls.Dialer{NetDialer: d, Config: config}).DialContext
	}
	c, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return c, c.SetDeadline(give)
}

// remove deletes the stack: a cluster keeps what it holds in memory.
func remove(o Options, stack string) error {
	give := time.Now().Add(o.Timeout + grace)
	c, err := connect(context.Background(), o.Endpoints[0], o.TLS, give)
	if err != nil {
		return fmt.Errorf("cannot delete the temporary stack %s: %w", stack, err)
	}
	defer c.Close()
	code := ""
	if _, err = c.Write(newRequest(o, "DELETE", "/v1/stacks/"+stack, "", nil).bytes); err == nil {
		code, err = newReplies(c).next()
	}
	if err != nil || code != "" && code != "no_such_stack" {
		return fmt.Errorf("cannot delete the temporary stack %s: %s (%v)", stack, code, err)
	}
	return nil
}

func sum(o Options, workers []*worker, measured time.Duration) *Result {
	r := &Result{Seconds: measured.Seconds(), Errors: map[string]int{}}
	calls := func(kind int) *Calls {
		var all times
		for _, w := range workers {
			all.join(&w.requests[kind].took)
		}
		return &Calls{
			Count: all.count, PerSecond: float64(all.count) / r.Seconds,
			P50: all.quantile(0.5), P99: all.quantile(0.99), Max: ms(all.max),
		}
	}
	r.Push = *calls(0)
	if o.Pops {
		r.Pop = calls(1)
	}
	for _, w := range workers {
		for code, n := range w.errors {
			r.Errors[code] += n
		}
	}
	return r
}
