package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/command/bench"
)

// maxLateMs limits the p99 lateness of delayed items. It also limits how long a push, or the expiry
// of a lease, may be held up while many delayed items fall due together.
const maxLateMs = 50

// delaysTogether pushes delayed items that all fall due at the same time. Ten times as many items
// may cost 15 times the CPU time, as for keysTogether.
var delaysTogether = expiry{
	name: "delays", limit: 15, perRequest: 1000, connections: 4, fillTime: 8 * time.Microsecond,
	delayed: true,
	request: func(from, to int, delay time.Duration) (route, body string) {
		values := strings.Repeat(`,"`+smallValue+`"`, to-from)[1:]
		return "POST /v1/stacks/stack/push",
			fmt.Sprintf(`{"values":[%s],"delay_ms":%d}`, values, delay.Milliseconds())
	},
}

// queueReply has the fields that the benchmark reads from the replies about a stack.
type queueReply struct {
	Delayed int
	Empty   bool
}

// queueRequest sends a request about a stack. It fails if a blocking request finds no item.
func (n *node) queueRequest(ctx context.Context, route, body string) (r queueReply, _ error) {
	response, err := n.open(ctx, route, body)
	if err != nil {
		return r, err
	}
	defer response.Close()
	if err = json.NewDecoder(response).Decode(&r); err == nil && r.Empty && body != "" {
		err = fmt.Errorf("%s: the item was not delivered in time", route)
	}
	return r, err
}

// probeLeases reserves an item with a short lease again and again, and lets each lease expire. It
// begins just before the time first, and ends when the stack "stack" has no delayed items left. It
// returns the longest time from the end of a lease to the next delivery of the item.
func probeLeases(ctx context.Context, n *node, first time.Time) (lateMs float64, _ error) {
	const lease, stack = 10 * time.Millisecond, "/v1/stacks/leased"
	if err := n.write(ctx, "POST "+stack+"/push", smallValue); err != nil {
		return 0, err
	}
	ctxtime.Sleep(ctx, time.Until(first)-lease)
	body := fmt.Sprintf(`{"lease_ms":%d,"wait_ms":60000}`, lease.Milliseconds())
	for ends, done := time.Now(), false; ; {
		if _, err := n.queueRequest(ctx, "POST "+stack+"/reserve", body); err != nil {
			return 0, err
		}
		lateMs, ends = max(lateMs, time.Since(ends).Seconds()*1000), time.Now().Add(lease)
		if done {
			return lateMs, n.write(ctx, "DELETE "+stack, "")
		}
		left, err := n.queueRequest(ctx, "GET /v1/stacks/stack", "")
		if err != nil {
			return 0, err
		}
		done = left.Delayed == 0
	}
}

// addLateness adds the row for the lateness of delayed items in a cluster without other load.
func addLateness(p *plan) {
	p.experiments = append(p.experiments,
		experiment{"drystone-calm", 3, measureLateness, []string{"lateness"}})
	p.addLimited(newRow(delaysTogether.name, "p99 lateness of delayed items, calm", p99,
		"drystone-calm lateness", ""), maxLateMs)
}

// measureLateness measures how late delayed items are delivered. Callers at all nodes each push a
// delayed item to a stack of their own, and wait for it with a blocking pop. A caller computes the
// due time before it sends the push, so the lateness includes the latency of both requests.
func measureLateness(ctx context.Context, t *trial) error {
	const callers, minDelayMs, maxDelayMs = 30, 20, 100
	s := &drystoneServer{cluster: t.cluster}
	if err := s.serve(ctx); err != nil {
		return err
	}
	if err := warmUp(func() error { return s.awaitUpgraded(ctx) },
		func() error { return s.settle(ctx) }); err != nil {
		return err
	}
	lateness := bench.NewLatencies()
	var calls []load.Call
	for i, n := range slices.Repeat(t.nodes, callers/len(t.nodes)) {
		stack := fmt.Sprint("POST /v1/stacks/s", i)
		calls = append(calls, func(ctx context.Context, _ int) error {
			delayMs := minDelayMs + rand.IntN(maxDelayMs-minDelayMs)
			due := time.Now().Add(time.Duration(delayMs) * time.Millisecond)
			body := fmt.Sprintf(`{"values":[%q],"delay_ms":%d}`, smallValue, delayMs)
			if err := n.write(ctx, stack+"/push", body); err != nil {
				return err
			}
			_, err := n.queueRequest(ctx, stack+"/pop", `{"wait_ms":60000}`)
			lateness.Record(max(0, time.Since(due)))
			return err
		})
	}
	return t.measure(ctx, "lateness", func() (load.Sample, error) {
		sample := load.Measure(ctx, calls, t.spec(callers))
		sample.P50, sample.P99 = lateness.Percentile(50), lateness.Percentile(99)
		return sample, nil
	})
}
