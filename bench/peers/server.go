package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// server is a running cluster that clients reach over the network. To add a peer, implement this
// interface, add an entry to contenders, and add rows that name that entry.
type server interface {
	// connect returns as many calls as there are callers. Each call sends the operation to the given
	// node. Every server has the operations "put", "get" and "mixed". The connections close when ctx
	// ends. In simulated zones, only "put" and "get" are used, and each call must be safe for
	// concurrent use.
	connect(ctx context.Context, to *node, operation string, callers int) ([]load.Call, error)
	// warm writes every key, and waits until the nodes have finished the background work that follows
	// their start.
	warm(ctx context.Context) error
	leads(ctx context.Context, n *node) bool
}

// failover is the name of the workload that kills the leader. All others are OPERATION/CALLERS,
// except in the zones (see arrivals).
const failover = "failover"

// mix returns a call that cycles through nine reads and one write. The caller's number sets its
// starting point in that cycle, so that the writes of all callers do not come in waves.
func mix(caller int, read, write load.Call) load.Call {
	turn := caller
	return func(ctx context.Context, key int) error {
		if turn++; turn%10 == 0 {
			return write(ctx, key)
		}
		return read(ctx, key)
	}
}

func splitWorkload(workload string) (operation string, callers int) {
	operation, number, _ := strings.Cut(workload, "/")
	callers, _ = strconv.Atoi(number) // the workload names are valid constants
	return operation, callers
}

// measureServer warms a server up. If the trial's workload is failover, it measures it immediately.
// Otherwise it sets t.open, which connects a workload's callers to the leader, or in the zones to
// the nodes that the workload names.
func measureServer(ctx context.Context, t *trial, s server) error {
	if err := s.warm(ctx); err != nil {
		return err
	}
	leads := func(n *node) bool { return s.leads(ctx, n) }
	if t.workloads[0] == failover {
		if err := t.findLeader(ctx, leads); err != nil {
			return err
		}
		return t.measure(ctx, failover, func() (load.Sample, error) {
			return measureFailover(ctx, t.cluster, s)
		})
	}
	t.open = func(ctx context.Context, workload string) (load.Turn, error) {
		if err := t.findLeader(ctx, leads); err != nil {
			return nil, err
		}
		if t.region != nil {
			return newArrivals(workload).openServer(ctx, t, s)
		}
		operation, callers := splitWorkload(workload)
		calls, err := s.connect(ctx, t.nodes[0], operation, callers)
		return load.InTurns(ctx, calls), err
	}
	return nil
}

// warmUp calls settle, fill, and settle again. fill fills a new cluster's state and grows its
// heaps. settle waits for background work, such as the preallocation of drystone's next log
// segment. The second settle is needed because the first segment is small: the fill moves on to the
// preallocated segment, and the node prepares another.
func warmUp(fill, settle func() error) error {
	for _, step := range []func() error{settle, fill, settle} {
		if err := step(); err != nil {
			return fmt.Errorf("warm-up: %w", err)
		}
	}
	return nil
}

// fillKeys writes every key once, so that gets find them.
func fillKeys(ctx context.Context, c *cluster, s server) error {
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	calls, err := s.connect(ctx, c.nodes[0], "put", 256)
	if err != nil {
		return err
	}
	return load.Each(ctx, calls, load.Keys)
}

// measureFailover kills the leader, and measures the time until the next write succeeds. It starts
// a write at each surviving node every few milliseconds, without waiting for the earlier writes, so
// that no timeout or backoff of a client counts against the server.
func measureFailover(ctx context.Context, c *cluster, s server) (load.Sample, error) {
	const interval, timeout = 4 * time.Millisecond, time.Minute
	ctxtime.Sleep(ctx, c.warmUp) // let the followers catch up
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	written := make(chan time.Time, 1)
	write := func(to *node) {
		ctx, disconnect := context.WithCancel(ctx)
		defer disconnect()
		if calls, err := s.connect(ctx, to, "put", 1); err == nil && calls[0](ctx, 0) == nil {
			select {
			case written <- time.Now():
			default:
			}
		}
	}
	killed := time.Now()
	if err := c.nodes[0].kill(); err != nil {
		return load.Sample{}, err
	}
	for ticks := time.Tick(interval); ; {
		for _, survivor := range c.nodes[1:] {
			go write(survivor)
		}
		select {
		case at := <-written:
			return load.Sample{Seconds: at.Sub(killed).Seconds()}, nil
		case <-ctx.Done():
			return load.Sample{}, errors.New("no write succeeded after the leader was killed")
		case <-ticks:
		}
	}
}
