// Package bench sends requests to a running cluster and measures their throughput and latency.
// Without a rate the load is a closed loop: each connection sends its next request when it has the
// reply to the last one.
//
// Client and nodes often run on one machine, so the client must use little processor time. It has
// no net/http client: each connection writes the same bytes again and again.
package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"iter"
	"strconv"
	"sync"
	"time"
)

// Options say what to send, and for how long.
type Options struct {
	Access      // connections take the endpoints in turn
	Connections int
	Mix         Mix
	Keys        int // the number of keys that puts and gets choose from
	ValueBytes  int
	Keyed       bool // each write has an idempotency key of its own
	// Rate is the number of requests a second of all connections together, or 0 for a closed loop.
	// With a rate, a request's latency counts from its scheduled start.
	Rate        int
	WarmUp, For time.Duration
	Percentiles []float64      // for Calls.Percentiles
	Progress    func(Progress) // if not nil, it is called twice a second, and not after Run returns
}

// Progress is the state of a run.
type Progress struct {
	Elapsed         time.Duration // since the warm-up ended; negative during it
	Count, Failures int           // of the requests since then
}

// Result is what the connections saw after the warm-up.
type Result struct {
	Seconds float64        `json:"seconds"`
	Push    Calls          `json:"push"` // zero if the mix has no push
	Pop     *Calls         `json:"pop,omitempty"`
	Put     *Calls         `json:"put,omitempty"`
	Get     *Calls         `json:"get,omitempty"`
	Errors  map[string]int `json:"errors"` // by code
	// Unsent is the number of requests that were due at the rate, and still waited for a free
	// connection at the end.
	Unsent int `json:"unsent,omitempty"`
}

// All returns the figures of push, and of the mix's other operations.
func (r *Result) All() iter.Seq2[Operation, *Calls] {
	return func(yield func(Operation, *Calls) bool) {
		for op, calls := range []*Calls{&r.Push, r.Pop, r.Put, r.Get} {
			if calls != nil && !yield(Operation(op), calls) {
				return
			}
		}
	}
}

// Count returns the number of requests that succeeded.
func (r *Result) Count() (n int) {
	for _, calls := range r.All() {
		n += calls.Count
	}
	return n
}

// Calls sums up the requests of one operation that succeeded.
type Calls struct {
	Count       int                `json:"count"`
	PerSecond   float64            `json:"per_second"`
	P50         float64            `json:"p50_ms"`
	P99         float64            `json:"p99_ms"`
	Max         float64            `json:"max_ms"`
	Percentiles map[string]float64 `json:"percentiles_ms,omitempty"` // by FormatPercent
}

// FormatPercent formats a percentile as a key of Calls.Percentiles, such as "99.9".
func FormatPercent(percent float64) string { return strconv.FormatFloat(percent, 'f', -1, 64) }

// grace is how long the last replies may take beyond the timeout of a request.
const grace = 5 * time.Second

// run is the state that the connections of one Run share.
type run struct {
	Options
	name       string // of the temporary data
	cycle      []Operation
	begin, end time.Time      // of the measurement
	due        chan time.Time // see schedule; nil without a rate
	latencies  [operationCount]*Latencies

	mu     sync.Mutex
	errors map[string]int
}

// Run sends requests for a temporary stack and temporary keys, and deletes them in the end. If the
// result is nil, nothing was measured. When ctx ends, the result is of the time until then.
func Run(ctx context.Context, o Options) (*Result, error) {
	if o.Mix == (Mix{}) {
		o.Mix[Push] = 1
	}
	if len(o.Endpoints) == 0 || o.Connections < 1 {
		return nil, errors.New("the benchmark needs at least one endpoint and one connection")
	}
	o.Keys = max(o.Keys, 1)
	r := &run{Options: o, name: "bench-" + rand.Text(), cycle: o.Mix.cycle()}
	r.errors = map[string]int{}
	for op := range r.latencies {
		r.latencies[op] = NewLatencies()
	}
	c, err := o.Dial(ctx, 0, time.Time{})
	if err != nil {
		return nil, err
	}
	c.Close()
	if err := r.createData(ctx); err != nil {
		return nil, r.abort(err)
	}
	unsent := r.load(ctx)
	measured := min(time.Since(r.begin), o.For)
	if measured <= 0 {
		return nil, r.abort(errors.New("interrupted during the warm-up"))
	}
	result := r.result(measured)
	result.Unsent = unsent
	return result, r.deleteData()
}

// load runs the connections until the end, and returns Result.Unsent.
func (r *run) load(ctx context.Context) (unsent int) {
	start := time.Now()
	r.begin = start.Add(r.WarmUp)
	r.end = r.begin.Add(r.For)
	var all sync.WaitGroup
	if r.Rate > 0 {
		r.due = make(chan time.Time)
		all.Go(func() { unsent = schedule(ctx, r.Rate, start, r.end, r.due) })
	}
	for i := range r.Connections {
		all.Go(func() { newWorker(r, i).work(ctx) })
	}
	if r.Progress != nil {
		all.Go(func() { r.reportProgress(ctx) })
	}
	all.Wait()
	return unsent
}

func (r *run) reportProgress(ctx context.Context) {
	ctx, cancel := context.WithDeadline(ctx, r.end)
	defer cancel()
	for ticks := time.Tick(time.Second / 2); ; {
		p := Progress{Elapsed: time.Since(r.begin)}
		for _, l := range r.latencies {
			p.Count += l.Count()
		}
		r.mu.Lock()
		for _, n := range r.errors {
			p.Failures += n
		}
		r.mu.Unlock()
		r.Progress(p)
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
	}
}

func (r *run) result(measured time.Duration) *Result {
	var calls [operationCount]*Calls
	for op, l := range r.latencies {
		if r.Mix[op] == 0 && Operation(op) != Push {
			continue
		}
		calls[op] = &Calls{
			Count: l.Count(), PerSecond: float64(l.Count()) / measured.Seconds(),
			P50: l.Percentile(50), P99: l.Percentile(99), Max: l.Percentile(100),
			Percentiles: map[string]float64{},
		}
		for _, percent := range r.Percentiles {
			calls[op].Percentiles[FormatPercent(percent)] = l.Percentile(percent)
		}
	}
	return &Result{
		Seconds: measured.Seconds(), Errors: r.errors,
		Push: *calls[Push], Pop: calls[Pop], Put: calls[Put], Get: calls[Get],
	}
}
