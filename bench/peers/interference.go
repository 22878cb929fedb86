package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// maxWatcherRatio limits the CPU time of a write on a node with watchers, relative to a write on a
// node without watchers.
const maxWatcherRatio = 1.5

// interferenceMode measures what it costs a node when many entries expire, and when many clients
// watch keys that are not written. It measures the numbers that the flags give, and ten times those
// numbers.
func interferenceMode(o *options) func(context.Context) error {
	o.rounds, o.duration = 3, time.Second
	o.command = "make interference INTERFERENCE"
	const also = "; also measured with 10 times as many; 0 skips these rows"
	keys := flag.Int("keys", 100_000, "number of keys that expire at the same time"+also)
	leases := flag.Int("leases", 10_000, "number of leases that expire one after another"+also)
	delays := flag.Int("delays", 100_000, "number of delayed items that fall due together"+also)
	watchers := flag.Int("watchers", 200, "number of watchers on keys that are not written"+also)
	flag.StringVar(&o.resultsPath, "save", "", "save the results to this file, for -docs")
	declareProfileFlag(o)
	setUsage("make interference INTERFERENCE='FLAGS'", nil)
	return func(ctx context.Context) error {
		return run(ctx, o, interferencePlan(*keys, *leases, *delays, *watchers), os.Stdout)
	}
}

func interferencePlan(keys, leases, delays, watchers int) plan {
	p := plan{delays: delays}
	if keys > 0 {
		keysTogether.addTo(&p, keys)
	}
	if leases > 0 {
		leasesInTurn.addTo(&p, leases)
	}
	if delays > 0 {
		addLateness(&p)
		delaysTogether.addTo(&p, delays)
	}
	if watchers > 0 {
		e := experiment{name: "watchers", nodes: 1, run: measureWatchers}
		for _, count := range []int{0, watchers, 10 * watchers} {
			for _, write := range []string{"push", "put"} {
				workload := fmt.Sprint(write, "/", count)
				if e.workloads = append(e.workloads, workload); count > 0 {
					title := fmt.Sprintf("CPU per %s, %d watchers", write, count)
					p.addLimited(newRow("watchers", title, cpu, e.name+" "+workload, e.name+" "+write+"/0"),
						maxWatcherRatio)
				}
			}
		}
		p.experiments = append(p.experiments, e)
	}
	return p
}

// measureWatchers measures the workloads WRITE/WATCHERS, such as push/200. Each number of watchers
// has a node of its own. The workloads alternate in benchmark turns, so that a change in the
// machine's load affects all of them alike.
func measureWatchers(ctx context.Context, t *trial) error {
	const turns = 10
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	clusters, meters := map[int]*cluster{0: t.cluster}, map[string]*load.Meter{}
	for _, workload := range t.workloads {
		_, count := splitWorkload(workload)
		if clusters[count] == nil {
			c, err := newCluster(t.options, 1)
			if err != nil {
				return err
			}
			defer c.close()
			clusters[count] = c
		}
		if c := clusters[count]; len(c.running()) == 0 {
			if err := serveWatchers(ctx, c, count, fail); err != nil {
				return err
			}
		}
		meters[workload] = load.NewMeter(clusters[count].pids())
	}
	for _, workload := range slices.Repeat(t.workloads, turns) {
		write, count := splitWorkload(workload)
		route := map[string]string{"push": pushRoute, "put": "PUT /v1/kv/unwatched"}[write]
		writes := load.Start(ctx, []load.Call{func(ctx context.Context, _ int) error {
			// Let the node finish the previous write. Otherwise two writes could share some of the work.
			time.Sleep(time.Millisecond)
			return clusters[count].nodes[0].write(ctx, route, smallValue)
		}}, 1)
		writes.Record(meters[workload], func() {
			ctxtime.Sleep(ctx, t.duration/turns)
			writes.Stop()
		})
	}
	err := context.Cause(ctx)
	for workload, m := range meters {
		err = cmp.Or(err, t.keep(workload, m.Sample()))
	}
	return err
}

// serveWatchers starts a node with watchers of unused prefixes, and calls fail if a stream ends.
func serveWatchers(ctx context.Context, c *cluster, count int, fail func(error)) error {
	s := &drystoneServer{cluster: c}
	if err := s.serve(ctx); err != nil {
		return err
	}
	if err := s.awaitUpgraded(ctx); err != nil {
		return err
	}
	for i := range count {
		events, err := c.nodes[0].open(ctx, fmt.Sprintf("GET /v1/watch?prefix=tenant-%d/", i), "")
		if err != nil {
			return err
		}
		go func() { // ends when the node closes the stream
			defer events.Close()
			_, err := io.Copy(io.Discard, events)
			fail(errors.Join(errWatchClosed, err))
		}()
	}
	return nil
}

const smallValue, pushRoute = "0123456789abcdef", "POST /v1/stacks/other/push"

var (
	errWatchClosed = errors.New("the node closed the watch stream of an unrelated key")
	plainClient    = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}}
)

// open sends a request such as "GET /v1/watch", and returns the body of a successful response.
func (n *node) open(ctx context.Context, route, body string) (io.ReadCloser, error) {
	method, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequestWithContext(ctx, method, "http://"+n.HTTP+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(body, "{") {
		r.Header.Set("Content-Type", "application/json")
	}
	response, err := plainClient.Do(r)
	if err != nil {
		return nil, err
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		defer response.Body.Close()
		problem, _ := io.ReadAll(response.Body)
		return nil, fmt.Errorf("%s: %s", route, problem)
	}
	return response.Body, nil
}

// write sends a request, and discards a successful response.
func (n *node) write(ctx context.Context, route, body string) error {
	response, err := n.open(ctx, route, body)
	if err != nil {
		return err
	}
	defer response.Close()
	_, err = io.Copy(io.Discard, response)
	return err
}
