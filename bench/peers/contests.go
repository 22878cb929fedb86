package main

import (
	"context"
	"slices"
	"sync"
)

// contest is a set of series that alternate in benchmark turns: one series of drystone, and the
// baselines of all the rows that report on that series.
type contest struct {
	series []series // drystone's is the first
	long   bool     // see row.long
}

// longFactor multiplies the duration of a long contest.
const longFactor = 3

// contests returns the contests in which the contender e is drystone's side. There is one for each
// workload of e whose series is wanted and appears as row.ours in a row.
func (r *round) contests(e experiment) (all []contest) {
	for _, workload := range e.workloads {
		var c contest
		for _, row := range r.plan.rows {
			if row.ours != series(e.name+" "+workload) || !slices.Contains(r.wanted, row.ours) {
				continue
			}
			c.long = c.long || row.long
			for _, s := range append([]series{row.ours}, row.baselines...) {
				if slices.Contains(r.wanted, s) && !slices.Contains(c.series, s) {
					c.series = append(c.series, s)
				}
			}
		}
		if c.series != nil {
			all = append(all, c)
		}
	}
	return all
}

// runContests starts a cluster of each system in the contests, and runs one contest after another.
func (r *round) runContests(ctx context.Context, contests []contest) {
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	var needed []series
	for _, c := range contests {
		needed = append(needed, c.series...)
	}
	trials := r.startContenders(ctx, needed)
	// Rotate the order of the contests from round to round. Otherwise a node would save its snapshot
	// during the same contest in every round.
	first := (r.number - 1) % len(contests)
	for _, c := range slices.Concat(contests[first:], contests[:first]) {
		r.attempt(ctx, string(c.series[0]), func() error { return r.runContest(ctx, c, trials) })
	}
	for _, t := range trials {
		t.close()
	}
}

// startContenders starts the clusters for the needed series concurrently, since a start mostly
// waits. It returns the trials whose clusters have started.
func (r *round) startContenders(ctx context.Context, needed []series) []*trial {
	trials := make([]*trial, len(r.plan.contenders))
	var starting sync.WaitGroup
	for i, e := range r.plan.contenders {
		if t := e.newTrial(needed); t != nil {
			starting.Go(func() {
				if r.attempt(ctx, e.name, func() error { return e.start(ctx, r.options, t) }) {
					trials[i] = t
				}
			})
		}
	}
	starting.Wait()
	return slices.DeleteFunc(trials, func(t *trial) bool { return t == nil })
}

func (r *round) runContest(ctx context.Context, c contest, trials []*trial) error {
	var sides []side
	for _, s := range c.series {
		for _, t := range trials {
			if t.name == s.system() {
				sides = append(sides, side{trial: t, workload: s.workload()})
			}
		}
		if sides == nil {
			return nil // drystone's cluster did not start; that failure is already reported
		}
	}
	if r.number%2 == 0 {
		slices.Reverse(sides)
	}
	total := r.duration
	if c.long {
		total *= longFactor
	}
	samples, err := takeTurns(ctx, sides, total)
	for i, sample := range samples {
		r.add(sides[i].series(sides[i].workload).beside(c.series[0]), sample)
	}
	return err
}
