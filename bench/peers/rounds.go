package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/bench/load"
)

// plan is a set of rows, and the experiments that measure their series.
type plan struct {
	rows        []row
	experiments []experiment
	strict      bool // the run fails if a row misses its target
	delays      int  // the flag -delays of `make interference`, from which its rows follow
}

// standard has the rows that `make bench-peers` chooses from.
var standard = plan{rows: rows, experiments: experiments}

// experiment starts a new cluster of one system, and measures workloads on it.
type experiment struct {
	name  string
	nodes int
	run   func(context.Context, *trial) error
	// workloads are all that run can measure, in the order in which it does. Those that leave much
	// behind, or kill a node, come last.
	workloads []string
}

var libraryWorkloads = []string{"write/1", "write/64", "write/256", "write/1024"}

// experiments are in the order of a round, so that the two sides of a ratio are close in time.
var experiments = append([]experiment{
	{"drystone-tls", 3, measureSecureDrystone, []string{"push/64", "push/256"}},
	{"drystone", 3, measureDrystone, []string{
		"push/1", "get/64", "get/256", "mixed/256", "push/64", "push/256", "client/64", failover,
	}},
	{"etcd", 3, measureEtcd,
		[]string{"put/1", "get/64", "get/256", "mixed/256", "put/64", "put/256", failover}},
	{"drystone-resp", 3, redisLoad(measureRedisPort).onDrystone, redisWorkloads},
	{"redis", 1, redisLoad(measureRedisPort).onRedis, redisWorkloads},
	{"drystone-set", 3, redisLoad(measureSets).onDrystone, []string{setWorkload}},
	{"valkey-set", 3, redisLoad(measureSets).onValkey, []string{setWorkload}},
	{"valkey-lua", 3, redisLoad(measureScripts).onValkey, scriptWorkloads},
	{"drystone-lua", 3, redisLoad(measureScripts).onDrystone, scriptWorkloads},
	{"redis-lua", 1, redisLoad(measureScripts).onRedis, scriptWorkloads},
	{"beanstalkd", 1, measureBeanstalkd, jobWorkloads},
	{"drystone-work", 3, measureDrystoneJobs, jobWorkloads},
	{"nats", 3, measureNATS, jobWorkloads},
	{"hashicorp", 3, measureLibrary("hashicorp"), libraryWorkloads},
	{"hashicorp-tuned", 3, measureLibrary("hashicorp-tuned"), libraryWorkloads},
	{"drystone-log", 3, measureLibrary("drystone"),
		slices.Concat(libraryWorkloads, []string{"keyed/1024"})},
	{"floor", 3, measureLibrary("floor"), libraryWorkloads},
	{"drystone-far", 3, measureFar, farWorkloads},
	{"drystone-items", 3, onLarge(large.items), []string{"few", "many"}},
	{"drystone-stacks", 3, onLarge(large.stacks), []string{"few", "many"}},
	{"drystone-snapshot", 3, onLarge(large.snapshots), []string{"calm", "saving"}},
	{"drystone-catch-up", 3, onLarge(large.catchUp), []string{"down", "during", "after"}},
	{"drystone-elections", 3, onLarge(large.elections), []string{"load"}},
}, sizeExperiments()...)

func sizeExperiments() (all []experiment) {
	for _, nodes := range clusterSizes {
		name := sizeSeries(nodes, 1).system()
		all = append(all, experiment{name, nodes, measureDrystone, []string{"push/1", "push/256"}})
	}
	return all
}

func (p plan) allSeries() (all []series) {
	for _, e := range p.experiments {
		for _, workload := range e.workloads {
			all = append(all, series(e.name+" "+workload))
		}
	}
	return all
}

// series names what is measured once in each round: "EXPERIMENT WORKLOAD".
type series string

func (s series) system() string {
	system, _, _ := strings.Cut(string(s), " ")
	return system
}

// trial is one run of an experiment.
type trial struct {
	*cluster
	name      string
	workloads []string // those that the chosen rows need
	samples   map[series]load.Sample
}

func (t *trial) series(workload string) series { return series(t.name + " " + workload) }

// measure takes the sample of a workload, and fails if one of its operations has.
func (t *trial) measure(
	ctx context.Context, workload string, take func() (load.Sample, error),
) error {
	var sample load.Sample
	run := func() (err error) {
		sample, err = take()
		return err
	}
	var err error
	if strings.HasPrefix(t.name, "drystone") && workload != failover {
		err = t.profile(ctx, string(t.series(workload)), run)
	} else {
		err = run()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", workload, err)
	}
	return t.keep(workload, sample)
}

// keep stores the sample of a workload, unless it is not valid.
func (t *trial) keep(workload string, sample load.Sample) error {
	switch {
	case sample.Failures > 0:
		return fmt.Errorf("%s: %d operations failed: %s", workload, sample.Failures, sample.Failure)
	case sample.PerSecond == 0 && workload != failover:
		return fmt.Errorf("%s: no operation succeeded", workload)
	}
	t.samples[t.series(workload)] = sample
	return nil
}

// runRound measures each of the wanted series once. Every other round runs the experiments in
// reverse order, so that a drift of the machine's speed favors none.
func (p plan) runRound(ctx context.Context, o *options, round int, wanted []series) (
	map[series]load.Sample, error,
) {
	samples := map[series]load.Sample{}
	order := slices.Clone(p.experiments)
	if round%2 == 1 {
		slices.Reverse(order)
	}
	for _, e := range order {
		t := &trial{name: e.name, samples: samples}
		for _, workload := range e.workloads {
			if slices.Contains(wanted, t.series(workload)) {
				t.workloads = append(t.workloads, workload)
			}
		}
		if len(t.workloads) == 0 {
			continue
		}
		// An election can spoil a measurement of any system. It should not cost the earlier rounds.
		err := e.try(ctx, o, t)
		if err != nil && ctx.Err() == nil {
			fmt.Fprintf(o.progress, "%s: %v; trying once more\n", e.name, err)
			err = e.try(ctx, o, t)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.name, err)
		}
		for _, workload := range t.workloads {
			s := t.series(workload)
			fmt.Fprintf(o.progress, "round %d: %s: %s\n", round+1, s, formatSample(samples[s]))
		}
	}
	return samples, nil
}

func (e experiment) try(ctx context.Context, o *options, t *trial) (err error) {
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	if t.cluster, err = newCluster(o, e.nodes); err != nil {
		return err
	}
	defer t.close()
	return errors.Join(e.run(ctx, t), t.checkRunning(), ctx.Err())
}
