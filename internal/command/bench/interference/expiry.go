package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	value      = "0123456789abcdef"
	probePause = 10 * time.Millisecond // between the writes that run beside the expiry
	pushRoute  = "POST /v1/stacks/other/push"
)

// workload fills a node with keys or leases.
type workload struct {
	name        string
	perRequest  int
	connections int
	fillTime    time.Duration // allowed for each key or lease; a run adapts it to the machine
	interval    time.Duration // between two deadlines
	prepare     func(ctx context.Context, n *node, count int) error
	request     func(from, to int, ttl time.Duration) (route, body string)
}

var keysTogether = workload{
	name: "keys that expire at the same time", perRequest: 125, connections: 8,
	fillTime: 15 * time.Microsecond,
	prepare:  func(context.Context, *node, int) error { return nil },
	request: func(from, to int, ttl time.Duration) (route, body string) {
		var steps []string
		for i := from; i < to; i++ {
			steps = append(steps, fmt.Sprintf(`{"do":"put","key":"key-%08d","value":%q,"ttl":"%dms"}`,
				i, value, ttl.Milliseconds()))
		}
		return "POST /v1/txn", `{"then":[` + strings.Join(steps, ",") + `]}`
	},
}

// leasesInTurn takes all items from one queue. The oldest lease ends first, so each item returns
// behind all that returned before it.
var leasesInTurn = workload{
	name: "leases that expire one after another", perRequest: 1, connections: 128,
	fillTime: 120 * time.Microsecond, interval: 50 * time.Microsecond,
	prepare: func(ctx context.Context, n *node, count int) (err error) {
		for ; count > 0 && err == nil; count -= 1000 {
			values := strings.Repeat(`,"`+value+`"`, min(count, 1000))[1:]
			err = n.write(ctx, "POST /v1/stacks/jobs/push", `{"values":[`+values+`]}`)
		}
		return err
	},
	request: func(_, _ int, ttl time.Duration) (route, body string) {
		return "POST /v1/stacks/jobs/reserve",
			fmt.Sprintf(`{"end":"bottom","lease_ms":%d}`, ttl.Milliseconds())
	},
}

var errLate = errors.New("the first key or lease expired before all of them were created")

// measure returns the mean times of some runs, and the longest write of all. The deadlines are
// chosen before the node is filled, so a run that fills too slowly starts over with later ones.
func (w *workload) measure(ctx context.Context, binary string, count, runs int) (figures, error) {
	var mean figures
	for left := runs; left > 0; {
		f, err := w.run(ctx, binary, count, time.Second/2+time.Duration(count)*w.fillTime)
		switch {
		case errors.Is(err, errLate):
			w.fillTime *= 2
		case err != nil:
			return f, err
		default:
			mean.cpu += f.cpu / time.Duration(runs)
			mean.took += f.took / time.Duration(runs)
			mean.longest = max(mean.longest, f.longest)
			left--
		}
	}
	return mean, nil
}

// run measures a new node from the first deadline, which is lead away, until all has expired.
func (w *workload) run(ctx context.Context, binary string, count int, lead time.Duration) (
	f figures, err error,
) {
	n, err := start(ctx, binary)
	if err != nil {
		return f, err
	}
	defer n.close()
	if err := w.prepare(ctx, n, count); err != nil {
		return f, err
	}
	began := time.Now()
	first := began.Add(lead)
	last, err := w.fill(ctx, n, count, first)
	if err != nil {
		return f, err
	}
	w.fillTime = time.Since(began) / time.Duration(count) * 3 / 2
	done, err := watchMarker(ctx, n, last)
	if err != nil {
		return f, err
	}
	if time.Now().After(first) {
		return f, errLate
	}
	select {
	case <-time.After(time.Until(first)):
	case <-ctx.Done():
	}
	err = n.measure(&f, func() error {
		for {
			if err := n.probe(ctx, &f, pushRoute); err != nil {
				return err
			}
			select {
			case err := <-done:
				return err
			case <-time.After(probePause):
			}
		}
	})
	return f, err
}

// fill creates keys or leases whose deadlines begin at first. A TTL runs from the moment at which
// its request is applied, so fill returns a time by which all deadlines have certainly passed.
func (w *workload) fill(ctx context.Context, n *node, count int, first time.Time) (
	time.Time, error,
) {
	const margin = 200 * time.Millisecond // for the last replies and the marker
	var next atomic.Int64
	var workers sync.WaitGroup
	var mu sync.Mutex
	last := first
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	for range w.connections {
		workers.Go(func() {
			for ctx.Err() == nil {
				from := int(next.Add(1)-1) * w.perRequest
				if from >= count {
					return
				}
				if time.Until(first) < margin {
					fail(errLate)
					return
				}
				ttl := time.Until(first) + time.Duration(from)*w.interval
				route, body := w.request(from, min(from+w.perRequest, count), ttl)
				if err := n.write(ctx, route, body); err != nil {
					fail(err)
				}
				mu.Lock()
				if deadline := time.Now().Add(ttl); deadline.After(last) {
					last = deadline
				}
				mu.Unlock()
			}
		})
	}
	workers.Wait()
	return last, context.Cause(ctx)
}

// watchMarker puts a key that expires just after last, and reports on the channel when a watcher
// gets its expiry. Reads cannot show that a node has finished, because an expired key is invisible
// before it is removed. But a node removes keys and leases in the order of their deadlines.
func watchMarker(ctx context.Context, n *node, last time.Time) (<-chan error, error) {
	events, err := n.open(ctx, "GET /v1/watch?prefix=marker", "")
	if err != nil {
		return nil, err
	}
	done := make(chan error, 1)
	go func() { // ends with the node
		defer events.Close()
		for lines := bufio.NewScanner(events); lines.Scan(); {
			if lines.Text() == "event: expire" {
				done <- nil
				return
			}
		}
		done <- errors.New("the node closed the watch stream of an unrelated key during the measurement")
	}()
	ttl := max(time.Until(last).Milliseconds(), 0) + 2 // log time is rounded to ms
	return done, n.write(ctx, fmt.Sprintf("PUT /v1/kv/marker?ttl=%dms", ttl), value)
}
