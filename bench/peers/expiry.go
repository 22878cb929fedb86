package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// expiry describes how to fill a node with entries that expire: keys, leases or delayed items.
type expiry struct {
	name        string
	limit       float64 // ten times the entries may cost this many times the CPU time
	perRequest  int
	connections int
	fillTime    time.Duration // time allowed to create one entry; run adapts it to the machine
	interval    time.Duration // the time between the deadlines of consecutive entries
	queued      bool          // each entry needs an item in the stack "stack"
	delayed     bool          // the entries are delayed items of the stack "stack"
	request     func(from, to int, ttl time.Duration) (route, body string)
}

// keysTogether puts keys that all expire at the same time. Removing n keys takes O(n log n) time,
// so a million keys take 12 times as long as 100,000. The limit of 15 allows a quarter more for
// noise.
var keysTogether = expiry{
	name: "keys", limit: 15, perRequest: 125, connections: 8, fillTime: 15 * time.Microsecond,
	request: func(from, to int, ttl time.Duration) (route, body string) {
		var steps []string
		for i := from; i < to; i++ {
			steps = append(steps, fmt.Sprintf(`{"do":"put","key":"key-%08d","value":%q,"ttl":"%dms"}`,
				i, smallValue, ttl.Milliseconds()))
		}
		return "POST /v1/txn", `{"then":[` + strings.Join(steps, ",") + `]}`
	},
}

// leasesInTurn reserves all items of one queue, with leases that expire one after another, oldest
// first. When a lease expires, its item returns to the queue behind all the items that have already
// returned.
var leasesInTurn = expiry{
	name: "leases", limit: 12, perRequest: 1, connections: 128, fillTime: 120 * time.Microsecond,
	interval: 50 * time.Microsecond, queued: true,
	request: func(_, _ int, ttl time.Duration) (route, body string) {
		return "POST /v1/stacks/stack/reserve",
			fmt.Sprintf(`{"end":"bottom","lease_ms":%d}`, ttl.Milliseconds())
	},
}

// addTo adds to p the experiments and rows for two numbers of entries: usual, and 10*usual.
func (e *expiry) addTo(p *plan, usual int) {
	allCPU := metric{" ms", true, func(s load.Sample) float64 {
		return s.CPU * s.PerSecond * s.Seconds / 1000
	}}
	slowest := metric{" ms", true, func(s load.Sample) float64 { return s.Max }}
	latest := metric{" ms", true, func(s load.Sample) float64 { return s.Late }}
	var baseline string
	var limit, writeLimit float64
	if e.delayed {
		writeLimit = maxLateMs
	}
	for _, count := range []int{usual, 10 * usual} {
		name := fmt.Sprintf("drystone-%d-%s", count, e.name)
		p.experiments = append(p.experiments, experiment{
			name, 1, func(ctx context.Context, t *trial) error {
				return e.measure(ctx, t, count, 10*usual/count)
			}, []string{"expiry"},
		})
		ours, title := name+" expiry", fmt.Sprintf("%d %s expire: ", count, e.name)
		p.addLimited(newRow(e.name, title+"CPU", allCPU, ours, baseline), limit)
		p.addLimited(newRow(e.name, title+"slowest write", slowest, ours, ""), writeLimit)
		if e.delayed {
			p.addLimited(newRow(e.name, title+"lateness of a lease", latest, ours, ""), maxLateMs)
		}
		baseline, limit = ours, e.limit
	}
}

var errLate = errors.New("the first key or lease expired before all of them were created")

// measure fills one node with count entries and lets them expire. It repeats that for the given
// number of runs, and stores the mean CPU time and duration, and the worst latencies.
//
// The smaller count gets more runs, so that both counts remove the same number of entries in total.
// A single small run would be cheaper per entry, because it would neither fill the watch history
// nor start the garbage collector.
//
// The deadlines are chosen before the node is filled, so a run that fills too slowly starts over.
func (e *expiry) measure(ctx context.Context, t *trial, count, runs int) error {
	l := large{t, &drystoneServer{cluster: t.cluster}}
	if err := l.server.serve(ctx); err != nil {
		return err
	}
	err := l.server.awaitUpgraded(ctx)
	if err == nil && e.queued {
		err = l.fillStack(ctx, count, []byte(smallValue))
	}
	var mean load.Sample
	for left := runs; left > 0 && err == nil; left-- {
		var s load.Sample
		for s, err = e.run(ctx, t, count); errors.Is(err, errLate); s, err = e.run(ctx, t, count) {
			e.fillTime *= 2
		}
		mean.CPU += s.CPU / float64(runs)
		mean.Seconds += s.Seconds / float64(runs)
		mean.Max, mean.Late = max(mean.Max, s.Max), max(mean.Late, s.Late)
	}
	if err != nil {
		return err
	}
	mean.PerSecond = float64(count) / mean.Seconds
	return t.keep("expiry", mean)
}

// run fills the node, and measures it from the first deadline until all entries have expired.
// Meanwhile a client writes to another stack.
func (e *expiry) run(ctx context.Context, t *trial, count int) (s load.Sample, _ error) {
	const writeInterval = 10 * time.Millisecond
	n, began := t.nodes[0], time.Now()
	first := began.Add(time.Second/2 + time.Duration(count)*e.fillTime)
	last, err := e.fill(ctx, n, count, first)
	if err != nil && !errors.Is(err, errLate) {
		return s, err
	}
	isLate, filled := err != nil, time.Since(began)
	var lateMs float64
	done, err := e.watch(ctx, n, first, last, &lateMs)
	if err != nil {
		return s, err
	}
	if isLate || time.Now().After(first) {
		return s, cmp.Or(<-done, errLate) // wait, so that no entry is left for the next run
	}
	e.fillTime = filled / time.Duration(count) * 3 / 2
	ctxtime.Sleep(ctx, time.Until(first))
	err = t.profile(ctx, t.name, func() error {
		before, began := load.CPUTime(t.pids()...), time.Now()
		for {
			sent := time.Now()
			if err := n.write(ctx, pushRoute, smallValue); err != nil {
				return err
			}
			s.Max = max(s.Max, time.Since(sent).Seconds()*1000)
			select {
			case err := <-done:
				s.CPU = float64((load.CPUTime(t.pids()...) - before).Microseconds()) / float64(count)
				s.Seconds, s.Late = time.Since(began).Seconds(), lateMs
				return err
			case <-time.After(writeInterval):
			}
		}
	})
	return s, err
}

// fill creates count entries whose deadlines begin at first. It returns a time by which all
// deadlines have certainly passed. That can be later than planned, because a TTL runs from the
// moment at which its request is applied.
func (e *expiry) fill(ctx context.Context, n *node, count int, first time.Time) (time.Time, error) {
	const margin = 200 * time.Millisecond // time for the last replies, and for watchMarker's put
	var mu sync.Mutex
	last := first
	// The call ignores its own context, so that errLate in one caller does not cancel the requests of
	// the others.
	call := func(_ context.Context, part int) error {
		if time.Until(first) < margin {
			return errLate
		}
		from := part * e.perRequest
		ttl := time.Until(first) + time.Duration(from)*e.interval
		route, body := e.request(from, min(from+e.perRequest, count), ttl)
		err := n.write(ctx, route, body)
		mu.Lock()
		defer mu.Unlock()
		if deadline := time.Now().Add(ttl); deadline.After(last) {
			last = deadline
		}
		return err
	}
	parts := (count + e.perRequest - 1) / e.perRequest
	err := load.Each(ctx, slices.Repeat([]load.Call{call}, e.connections), parts)
	return last, err
}

// watch returns a channel that receives a value when all entries have expired. For keys and leases
// it uses watchMarker. That does not work for delayed items, because the marker key could expire
// before they are all released. For delayed items it runs probeLeases instead, and stores the
// result in lateMs before it sends on the channel.
func (e *expiry) watch(ctx context.Context, n *node, first, last time.Time, lateMs *float64) (
	<-chan error, error,
) {
	if !e.delayed {
		return watchMarker(ctx, n, last)
	}
	done := make(chan error, 1)
	go func() {
		var err error
		*lateMs, err = probeLeases(ctx, n, first)
		done <- err
	}()
	return done, nil
}

// watchMarker puts a marker key that expires just after last. The returned channel receives a value
// when a watcher sees that expiry. A node removes keys and leases in the order of their deadlines,
// so it has then removed all the others. Reads could not show this, because an expired key is
// invisible even before it is removed.
func watchMarker(ctx context.Context, n *node, last time.Time) (<-chan error, error) {
	events, err := n.open(ctx, "GET /v1/watch?prefix=marker", "")
	if err != nil {
		return nil, err
	}
	done := make(chan error, 1)
	go func() { // ends at the marker's expiry, or when the stream closes
		defer events.Close()
		for lines := bufio.NewScanner(events); lines.Scan(); {
			if lines.Text() == "event: expire" {
				done <- nil
				return
			}
		}
		done <- errWatchClosed
	}()
	// The TTL has 2 ms to spare, because the log's clock is rounded to milliseconds.
	ttl := max(time.Until(last).Milliseconds(), 0) + 2
	return done, n.write(ctx, fmt.Sprintf("PUT /v1/kv/marker?ttl=%dms", ttl), smallValue)
}
