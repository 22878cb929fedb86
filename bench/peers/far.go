package main

import (
	"context"
	"strings"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/internal/node/proxy"
)

// farRoundTripMs is the round trip between any two nodes of the experiment drystone-far.
const farRoundTripMs = 100

// farWorkloads run at the leader, unless they begin with "follower-".
var farWorkloads = []string{"put/64", "follower-put/64", "get/64"}

var roundTrips = metric{" round trips", true, func(s load.Sample) float64 {
	return s.P50 / farRoundTripMs
}}

var farRows = []row{
	newRow("far/write", "nodes 100 ms apart, p50 of a write under load", roundTrips,
		"drystone-far put/64", ""),
	newRow("far/follower", "nodes 100 ms apart, the same at a follower", roundTrips,
		"drystone-far follower-put/64", ""),
	newRow("far/read", "nodes 100 ms apart, p50 of a linearizable get", roundTrips,
		"drystone-far get/64", ""),
}

// measureFar measures nodes that reach each other through delaying proxies. Each caller pauses for
// a random time of up to one round trip before each call, so that the requests arrive spread out in
// time, like requests of independent clients.
func measureFar(ctx context.Context, t *trial) error {
	const roundTrip = farRoundTripMs * time.Millisecond
	s := &drystoneServer{cluster: t.cluster}
	for _, n := range t.nodes {
		link, err := proxy.Listen(n.Peer, false)
		if err != nil {
			return err
		}
		defer link.Close()
		link.Impose(proxy.Faults{Latency: roundTrip / 2})
		s.proxies = append(s.proxies, link.Address())
	}
	// docs/reference/monitoring.md recommends these timeouts for a round trip of this length.
	if err := s.serve(ctx, "--election", "1s", "--heartbeat", "160ms"); err != nil {
		return err
	}
	// With this round trip it would take seconds to fill all keys. So write only key 0, which all
	// callers then use.
	first, err := s.connect(ctx, t.nodes[0], "put", 1)
	if err != nil {
		return err
	}
	if err := first[0](ctx, 0); err != nil {
		return err
	}
	for _, workload := range t.workloads {
		if err := t.findLeader(ctx, func(n *node) bool { return s.leads(ctx, n) }); err != nil {
			return err
		}
		operation, callers := splitWorkload(workload)
		to := t.nodes[0]
		operation, atFollower := strings.CutPrefix(operation, "follower-")
		if atFollower {
			to = t.nodes[1]
		}
		if err := t.measure(ctx, workload, func() (load.Sample, error) {
			ctx, disconnect := context.WithCancel(ctx)
			defer disconnect()
			calls, err := s.connect(ctx, to, operation, callers)
			if err != nil {
				return load.Sample{}, err
			}
			for i, call := range calls {
				calls[i] = func(ctx context.Context, _ int) error { return call(ctx, 0) }
			}
			spec := t.spec(callers)
			spec.WarmUp, spec.MaxPause = spec.WarmUp+5*roundTrip, roundTrip
			return load.Measure(ctx, calls, spec), nil
		}); err != nil {
			return err
		}
	}
	return nil
}
