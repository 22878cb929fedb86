package main

import (
	"bufio"
	"context"
	_ "embed"
	"fmt"
	"slices"
	"sync"

	"github.com/drystone-store/drystone/bench/load"
)

// countedLoad runs a fixed number of jobs in three phases: backlog, warm-up and measurement. The
// first phase only adds jobs to the queue. In the other two, a worker finishes one job for each job
// that is added, so the backlog stays constant.
type countedLoad struct {
	backlog, warmUp, jobs int
	// packet is the number of script calls that BullMQ sends in one network write. If it is 0, BullMQ
	// sends them as usual, and their number depends on timing.
	packet int
	// endPhase is called after each phase, while the load pauses.
	endPhase func() error
}

//go:embed counted.mjs
var countedProgram string

func (l countedLoad) runBullMQ(ctx context.Context, c *cluster, address string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	p, err := startBullMQ(ctx, c, countedProgram, address, l.packet, l.backlog, l.warmUp, l.jobs)
	if err != nil {
		return err
	}
	for lines := bufio.NewScanner(p.stdout); lines.Scan(); fmt.Fprintln(p.stdin) {
		if err := l.endPhase(); err != nil {
			cancel()
			_ = p.wait() // cancel has killed the process
			return err
		}
	}
	return p.wait()
}

func (l countedLoad) runAsynq(ctx context.Context, c *cluster, address string) error {
	var workers sync.WaitGroup
	defer workers.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	q, added := openAsynq(ctx, c, address, 8, new(sync.RWMutex)), make(chan struct{})
	for phase, jobs := range []int{l.backlog, l.warmUp, l.jobs} {
		if phase == 1 {
			workers.Go(func() {
				stop(q.work(ctx, func([]byte) {
					select {
					case <-added:
					case <-ctx.Done():
					}
				}))
			})
		}
		add := func(ctx context.Context, _ int) error {
			if err := q.push(ctx, 0, value); err != nil || phase == 0 {
				return err
			}
			select {
			case added <- struct{}{}:
			case <-ctx.Done():
			}
			return nil
		}
		if err := load.Each(ctx, slices.Repeat([]load.Call{add}, scriptCallers), jobs); err != nil {
			return err
		}
		if err := l.endPhase(); err != nil {
			return err
		}
	}
	return nil
}
