package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/bench/zones"
)

// arrivals is a workload for the simulated zones, in which requests arrive at a given rate. The
// workload's name is OPERATION/PLACE/RATE. PLACE selects the nodes that receive requests, "leader"
// or "all". RATE is a number, or "lone" for a single caller.
type arrivals struct {
	operation  string
	atAllNodes bool
	rate       float64 // requests a second; 0 for a lone caller in a closed loop
}

func newArrivals(workload string) arrivals {
	parts := strings.Split(workload, "/")
	rate, _ := strconv.ParseFloat(parts[2], 64) // "lone" gives 0
	return arrivals{operation: parts[0], atAllNodes: parts[1] == "all", rate: rate}
}

// openServer connects a client to each node that receives requests, and returns the load. The
// leader must be the first node.
func (a arrivals) openServer(ctx context.Context, t *trial, s server) (load.Turn, error) {
	nodes := t.nodes[:1]
	if a.atAllNodes {
		nodes = t.nodes
	}
	var calls []load.Call
	for _, n := range nodes {
		call, err := s.connect(ctx, n, a.operation, 1)
		if err != nil {
			return nil, err
		}
		calls = append(calls, call...)
	}
	return a.inTurns(ctx, t, func(ctx context.Context, key int) error {
		return calls[rand.IntN(len(calls))](ctx, key)
	}), nil
}

// openJobs starts the workers of a new queue in this process, and returns a load that pushes jobs.
// A request counts as complete when a worker has received its job.
func (a arrivals) openJobs(ctx context.Context, t *trial, open openQueue, name string) (
	load.Turn, error,
) {
	q, err := open(ctx, name, load.DeliveryWorkers)
	if err != nil {
		return nil, err
	}
	return a.inTurns(ctx, t, load.Deliveries(ctx, q.push, q.work, &t.clients)), nil
}

// openWorkerJobs is like openJobs, but the producer and the workers are in the running worker
// program, so that another build of drystone uses its own client. Each latency therefore includes
// an RPC to that program.
func (a arrivals) openWorkerJobs(ctx context.Context, t *trial) (load.Turn, error) {
	t.isWorkerUncounted = true // like the clients of the other systems in the zones
	if err := t.worker.call(ctx, "PrepareDeliveries", struct{}{}, nil); err != nil {
		return nil, err
	}
	program, err := t.worker.dial(ctx)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { program.Close() })
	return a.inTurns(ctx, t, func(context.Context, int) error {
		return program.Call("Node.Deliver", struct{}{}, nil)
	}), nil
}

// inTurns returns a load.Turn that sends each request by invoking call, which must be safe for
// concurrent use.
func (a arrivals) inTurns(ctx context.Context, t *trial, call load.Call) load.Turn {
	sum := load.Sample{Latencies: load.Histogram{}}
	var syncs uint64
	warm := false
	return func(d time.Duration) (load.Sample, error) {
		began := time.Now()
		syncsBefore := t.region.Syncs()
		latencies, err := a.run(ctx, d, call)
		if err != nil || !warm {
			warm = true
			return load.Sample{}, err
		}
		syncs += t.region.Syncs() - syncsBefore
		sum.Seconds += time.Since(began).Seconds()
		sum.Latencies.Add(latencies)
		count := float64(sum.Latencies.Count())
		sum.PerSecond = count / sum.Seconds
		sum.Syncs = float64(syncs) / count
		sum.P50 = sum.Latencies.Percentile(50)
		sum.P99 = sum.Latencies.Percentile(99)
		return sum, a.checkFloor(sum.P50, t.zoneDelays)
	}
}

// checkFloor returns an error if the median latency is below the simulated delays: a round trip,
// plus a sync for a write. The system must then have bypassed one of these delays.
func (a arrivals) checkFloor(medianMs float64, delays zones.Delays) error {
	floor := 2 * delays.Link
	if a.operation != "get" {
		floor += delays.Sync
	}
	if medianMs < floor.Seconds()*1000 {
		return fmt.Errorf("the median of %.2f ms is below the simulated delays of %v", medianMs, floor)
	}
	return nil
}

// run sends requests for the duration d, and waits for their replies. A latency counts from the
// time at which the request was scheduled. So if the load generator stalls, the latencies include
// that stall, and do not hide it (coordinated omission).
func (a arrivals) run(ctx context.Context, d time.Duration, call load.Call) (
	load.Histogram, error,
) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var mu sync.Mutex
	latencies := load.Histogram{}
	send := func(due time.Time) {
		if err := call(ctx, rand.IntN(load.Keys)); err != nil {
			fail(err)
		}
		latency := time.Since(due)
		mu.Lock()
		defer mu.Unlock()
		latencies.Record(latency)
	}
	began := time.Now()
	if a.rate == 0 {
		for now := began; now.Sub(began) <= d && ctx.Err() == nil; now = time.Now() {
			send(now)
		}
		return latencies, context.Cause(ctx)
	}
	var requests sync.WaitGroup
	if err := zones.RunAt(a.drawTimes(began, d), func(due time.Time) {
		requests.Go(func() { send(due) })
	}); err != nil {
		fail(err)
	}
	requests.Wait()
	return latencies, context.Cause(ctx)
}

// drawTimes returns the times of a Poisson process that lasts for d. The first time is start.
func (a arrivals) drawTimes(start time.Time, d time.Duration) (times []time.Time) {
	for offset := time.Duration(0); offset <= d; {
		times = append(times, start.Add(offset))
		offset += time.Duration(rand.ExpFloat64() / a.rate * float64(time.Second))
	}
	return times
}
