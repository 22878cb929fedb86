package main

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// minCallsPerTurn is the number of consecutive calls of the slowest system that a benchmark turn
// should span. Turns are short, so that all systems see the same speed of the machine. But a turn
// of fewer calls would measure only how the load starts and ends.
//
// takeTurns makes at least two passes, and shortens the turns below this minimum if two of them do
// not fit in the total time.
const minCallsPerTurn = 5

// side is one series of a contest, on a running cluster.
type side struct {
	*trial
	workload string

	turn   load.Turn
	sample load.Sample   // covers all turns so far
	used   load.Usage    // the nodes' usage for these turns
	debt   time.Duration // the total CPU time that the nodes used to finish work after the turns
}

// takeTurns warms the sides up, and lets them take turns until each has run for about total. The
// order reverses after each pass. It returns a sample for each side.
func takeTurns(ctx context.Context, sides []side, total time.Duration) ([]load.Sample, error) {
	ctx, disconnect := context.WithTimeout(ctx,
		sides[0].timeout+4*time.Duration(len(sides))*(sides[0].warmUp+total))
	defer func() {
		disconnect()
		for _, s := range sides {
			s.clients.Wait()
		}
	}()
	var order []*side
	length := max(sides[0].shortestTurn, time.Millisecond)
	for _, s := range sides {
		minTurn, err := s.prepare(ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		length = max(length, minTurn)
		order = append(order, &s)
	}
	passes := max(2, total/length)
	run := func() error { return alternate(slices.Clone(order), int(passes), total/passes) }
	for _, s := range order {
		if inner := run; isDrystone(s.name) {
			run = func() error { return s.profile(ctx, string(s.series(s.workload)), inner) }
		}
	}
	if err := run(); err != nil {
		return nil, err
	}
	var samples []load.Sample
	for _, s := range order {
		samples = append(samples, s.result())
	}
	return samples, nil
}

// prepare connects the callers and warms them up. It returns the shortest benchmark turn that this
// side needs.
func (s *side) prepare(ctx context.Context) (minTurn time.Duration, err error) {
	if s.turn, err = s.open(ctx, s.workload); err != nil {
		return 0, err
	}
	if err := s.setUpTurn(s.warmUp); err != nil {
		return 0, err
	}
	sample, err := s.turn(s.warmUp)
	s.awaitIdle()
	return max(s.minTurn, time.Duration(minCallsPerTurn*sample.P50)*time.Millisecond), err
}

// setUpTurn runs beforeTurn, and waits until the nodes have finished the work that it causes.
func (s *side) setUpTurn(length time.Duration) error {
	if s.beforeTurn == nil {
		return nil
	}
	err := s.beforeTurn(length)
	s.awaitIdle()
	return err
}

func alternate(order []*side, passes int, length time.Duration) (err error) {
	for range passes {
		for _, s := range order {
			if err := s.setUpTurn(length); err != nil {
				return fmt.Errorf("%s: %w", s.name, cmp.Or(s.checkRunning(), err))
			}
			before := load.ReadUsage(s.pids())
			if s.sample, err = s.turn(length); err != nil {
				return fmt.Errorf("%s: %w", s.name, cmp.Or(s.checkRunning(), err))
			}
			if s.workload != idle {
				s.debt += s.awaitIdle()
			}
			s.used.AddDifference(load.ReadUsage(s.pids()), before)
		}
		slices.Reverse(order)
	}
	return nil
}

// awaitIdle waits for the work that outlasts a turn, such as a snapshot, a garbage collection or a
// follower's backlog, which would slow the next system down. It returns that work's CPU time.
func (c *cluster) awaitIdle() time.Duration {
	const interval, timeout = 4 * time.Millisecond, 2 * time.Second
	pids := c.pids()
	first := load.CPUTime(pids...)
	last := first
	for began := time.Now(); time.Since(began) < timeout; {
		time.Sleep(interval)
		previous := last
		last = load.CPUTime(pids...)
		if last-previous < interval/4 && !load.IsWorking(pids) {
			break
		}
	}
	return max(0, last-first) // the sum of CPU times drops if a child process has ended
}

// result returns the side's sample. It lengthens the measured time by s.debt, the CPU time of the
// work that outlasted the turns, divided by the number of cores. Otherwise a system would gain from
// deferring work until after its turn.
func (s *side) result() load.Sample {
	sample := s.sample
	count := sample.PerSecond * sample.Seconds
	sample.Seconds += s.debt.Seconds() / float64(runtime.NumCPU())
	sample.PerSecond = count / sample.Seconds
	sample.SetUsage(s.used, count)
	return sample
}

// idle is the workload without callers. Each second counts as one operation.
const idle = "idle"

// offerIdle sets t.open so that the trial measures the idle workload.
func (t *trial) offerIdle() {
	t.minTurn = time.Second // long enough to span many heartbeats
	t.open = func(ctx context.Context, _ string) (load.Turn, error) {
		ctxtime.Sleep(ctx, time.Second) // a drystone node goes idle one second after its last work
		return sumTurns(func(d time.Duration) (load.Sample, error) {
			began := time.Now()
			ctxtime.Sleep(ctx, d)
			return load.Sample{Seconds: time.Since(began).Seconds(), PerSecond: 1}, ctx.Err()
		}), nil
	}
}

// sumTurns returns a load.Turn that calls measure for each benchmark turn, and sums up the samples
// of all turns since the warm-up. Each percentile is a mean over the turns, weighted by their
// numbers of operations.
func sumTurns(measure func(time.Duration) (load.Sample, error)) load.Turn {
	var seconds, count, p50, p99 float64
	warm := false
	return func(d time.Duration) (load.Sample, error) {
		s, err := measure(d)
		if !warm {
			warm = true
			return s, err
		}
		n := s.PerSecond * s.Seconds
		seconds += s.Seconds
		count += n
		p50 += n * s.P50
		p99 += n * s.P99
		return load.Sample{
			Seconds: seconds, PerSecond: count / seconds, P50: p50 / count, P99: p99 / count,
		}, err
	}
}
