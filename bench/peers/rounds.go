package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/bench/load"
)

// plan is a set of rows, and the experiments that measure their series.
type plan struct {
	rows        []row
	experiments []experiment // each runs alone, and measures its workloads itself
	contenders  []experiment // each starts a cluster and sets trial.open; contests measure it
	maxMargin   float64      // if not 0, a larger uncertainty of a ratio is reported as noise
	// delays is the value of the flag -delays in `make interference`. It is saved with the results, so
	// that formatDelays can rebuild the rows.
	delays int
}

// addLimited adds a row with a limit, for the modes that check drystone against itself.
func (p *plan) addLimited(r row, limit float64) {
	r.limit = limit
	p.rows = append(p.rows, r)
}

// standard has the rows that `make bench-peers` chooses from.
var standard = plan{rows: rows, experiments: experiments, contenders: contenders}

// experiment starts a new cluster of one system, and measures workloads on it.
type experiment struct {
	name  string
	nodes int
	run   func(context.Context, *trial) error
	// workloads lists every workload that run can measure, in the order in which run measures them.
	workloads []string
}

var libraryWorkloads = []string{
	"write/1", "write/64", "write/256", "write/1024", "ordered/512", idle,
}

var contenders = append([]experiment{
	inZones("drystone-zones", measureDrystone),
	inZones("etcd-zones", measureEtcd),
	inZones("drystone-work-zones", measureDrystoneJobs),
	inZones("drystone-backlog-zones", measureDrystoneJobs),
	inZones("nats-zones", measureNATS),
	{"drystone", 3, measureDrystone,
		[]string{"push/1", "get/64", "get/256", "mixed/256", "push/64", "push/256", "client/64"}},
	{"drystone-tls", 3, measureSecureDrystone, []string{"push/64", "push/256"}},
	{"etcd", 3, measureEtcd,
		[]string{"put/1", "get/64", "get/256", "mixed/256", "put/64", "put/256"}},
	{"drystone-resp", 3, offerRedis(openRedisPort).onDrystone, redisWorkloads},
	{"redis", 1, offerRedis(openRedisPort).onRedis, redisWorkloads},
	{"drystone-set", 3, offerRedis(openSets).onDrystone, []string{setWorkload}},
	{"valkey-set", 3, offerRedis(openSets).onValkey, []string{setWorkload}},
	{"valkey-lua", 3, offerRedis(openScripts).onValkey, scriptWorkloads},
	{"drystone-lua", 3, offerRedis(openScripts).onDrystone, scriptWorkloads},
	{"redis-lua", 1, offerRedis(openScripts).onRedis, scriptWorkloads},
	{"river", 2, measureRiver, slices.Concat(
		jobWorkloads, pipelineWorkloads, backlogWorkloads, kindWorkloads, transactionWorkloads)},
	{"beanstalkd", 1, measureBeanstalkd, jobWorkloads},
	{"drystone-work", 3, measureDrystoneJobs, jobWorkloads},
	{"drystone-pipelines", 3, measureDrystoneJobs, pipelineWorkloads},
	{"drystone-backlog", 3, measureDrystoneJobs, slices.Concat(backlogWorkloads, kindWorkloads)},
	{groupsSystem, 3, measureDrystoneJobs, slices.Concat(groupDrains, []string{longWait})},
	{groupsSystem + "-short", 3, measureDrystoneJobs, []string{shortWait}},
	{"drystone-outbox", 6, measureOutbox, append([]string{remoteWorkload}, transactionWorkloads...)},
	{"nats", 3, measureNATS, jobWorkloads},
	{"drystone-python", 3, measurePython, pythonWorkloads},
	{"celery", 1, offerRedis(openPythonPeer).onRedis, pythonWorkloads},
	{"rq", 1, offerRedis(openPythonPeer).onRedis, pythonWorkloads},
	{"drystone-nodejs", 3, measureNodeJS, nodeJSWorkloads},
	{"bullmq", 1, offerRedis(openBullMQBacklog).onRedis, nodeJSWorkloads},
	{"drystone-log", 3, drystoneLog.start, libraryWorkloads},
	// These workloads have clusters of their own, because idempotency keys and the goroutine stacks of
	// 10,000 callers would burden the other workloads.
	{"drystone-log-keyed", 3, drystoneLog.start, []string{"keyed/1024"}},
	{"drystone-log-many", 3, drystoneLog.start, []string{"write/10000"}},
	{"drystone-log-new", 3, drystoneLog.start, []string{idle}},
	{"drystone-new", 3, measureIdleDrystone, []string{idle}},
	{"dragonboat", 3, libraryName("dragonboat").start,
		slices.Concat(libraryWorkloads, []string{"keyed/1024"})},
	{"hashicorp", 3, libraryName("hashicorp").start, libraryWorkloads},
	{"hashicorp-tuned", 3, libraryName("hashicorp-tuned").start, libraryWorkloads},
	{"floor", 3, libraryName("floor").start, []string{"write/64", "write/256", "write/1024"}},
}, sizeExperiments()...)

// experiments lists the experiments that run alone, outside any contest. They measure single events
// and long phases, which cannot be split into benchmark turns.
var experiments = []experiment{
	{"drystone", 3, measureDrystone, []string{failover}},
	{"etcd", 3, measureEtcd, []string{failover}},
	{"drystone-far", 3, measureFar, farWorkloads},
	{"drystone-items", 3, onLarge(large.items), []string{"few", "many"}},
	{"drystone-stacks", 3, onLarge(large.stacks), []string{"few", "many"}},
	{"drystone-snapshot", 3, onLarge(large.snapshots), []string{"calm", "saving"}},
	{"drystone-catch-up", 3, onLarge(large.catchUp), []string{"down", "during", "after"}},
	{"drystone-elections", 3, onLarge(large.elections), []string{"load"}},
}

func sizeExperiments() (all []experiment) {
	for _, nodes := range clusterSizes {
		name := sizeSeries(nodes, 1).system()
		all = append(all, experiment{name, nodes, measureDrystone, []string{"push/1", "push/256"}})
	}
	return all
}

// series names one workload of one experiment, as "EXPERIMENT WORKLOAD". It has one sample for each
// round.
type series string

func (s series) system() string {
	system, _, _ := strings.Cut(string(s), " ")
	return system
}

func (s series) workload() string {
	_, workload, _ := strings.Cut(string(s), " ")
	return workload
}

// beside returns the key in results.Samples for the samples that s yields in a contest with ours, a
// series of drystone. The key includes ours, because a baseline may take part in several contests,
// and both sides of a ratio must come from the same contest.
func (s series) beside(ours series) series {
	if s == ours {
		return s
	}
	return s + " beside " + ours
}

// String returns the series' name, without the suffix " beside …" that the method beside adds.
func (s series) String() string {
	name, _, _ := strings.Cut(string(s), " beside ")
	return name
}

func isDrystone(system string) bool { return strings.HasPrefix(system, "drystone") }

// trial is one run of an experiment.
type trial struct {
	*cluster
	name      string
	workloads []string // the workloads that the chosen rows need
	samples   map[series]load.Sample

	// open connects the callers of a contender's workload. They disconnect when ctx ends.
	open    func(ctx context.Context, workload string) (load.Turn, error)
	clients sync.WaitGroup // waits for the clients that take time to disconnect
	minTurn time.Duration
	// beforeTurn, if not nil, runs before each benchmark turn, and receives the turn's length. Its
	// time and usage are not measured.
	beforeTurn func(length time.Duration) error
}

func (t *trial) series(workload string) series { return series(t.name + " " + workload) }

// measure calls take, and stores its sample for the workload. It returns an error if any operation
// in the sample has failed.
func (t *trial) measure(
	ctx context.Context, workload string, take func() (load.Sample, error),
) error {
	var sample load.Sample
	run := func() (err error) {
		sample, err = take()
		return err
	}
	var err error
	if isDrystone(t.name) && workload != failover {
		err = t.profile(ctx, string(t.series(workload)), run)
	} else {
		err = run()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", workload, err)
	}
	return t.keep(workload, sample)
}

// keep stores the sample of a workload. It returns an error instead if an operation has failed, or
// if none has succeeded in a workload other than failover.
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

// round measures each of the wanted series on a new cluster.
type round struct {
	*options
	*results
	number int // from 1
	wanted []series

	mu sync.Mutex // guards Failures and progress while clusters start
}

// run runs the contests, and then the experiments that run alone. It saves the results after each
// step. In every second round the order of the experiments is reversed, so that a drift of the
// machine's speed favors none of them.
func (r *round) run(ctx context.Context) error {
	for _, e := range r.plan.contenders {
		if contests := r.contests(e); contests != nil {
			r.runContests(ctx, contests)
			if err := cmp.Or(r.save(r.resultsPath), ctx.Err()); err != nil {
				return err
			}
		}
	}
	order := slices.Clone(r.plan.experiments)
	if r.number%2 == 0 {
		slices.Reverse(order)
	}
	for _, e := range order {
		if t := e.newTrial(r.wanted); t != nil {
			r.attempt(ctx, e.name, func() error { return r.runAlone(ctx, e, t) })
			if err := cmp.Or(r.save(r.resultsPath), ctx.Err()); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *round) runAlone(ctx context.Context, e experiment, t *trial) error {
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	if err := e.start(ctx, r.options, t); err != nil {
		return err
	}
	t.close()
	for _, workload := range t.workloads {
		r.add(t.series(workload), t.samples[t.series(workload)])
	}
	return nil
}

func (r *round) add(s series, sample load.Sample) {
	sample.Round = r.number
	r.Samples[s] = append(r.Samples[s], sample)
	fmt.Fprintf(r.progress, "round %d: %s: %s\n", r.number, s, formatSample(sample))
}

// attempt runs step, and reports whether it has succeeded. It retries once, since an election can
// spoil a measurement of any system. A second failure is recorded in Failures.
func (r *round) attempt(ctx context.Context, name string, step func() error) bool {
	const attempts = 2
	for n := 1; n <= attempts && ctx.Err() == nil; n++ {
		err := step()
		if err == nil || ctx.Err() != nil {
			return err == nil
		}
		failure := fmt.Sprintf("round %d: %s: %v", r.number, name, err)
		r.mu.Lock()
		fmt.Fprintf(r.progress, "%s (attempt %d of %d)\n", failure, n, attempts)
		if n == attempts {
			r.Failures = append(r.Failures, failure)
		}
		r.mu.Unlock()
	}
	return false
}

// newTrial returns a trial of the experiment's wanted series, or nil if none of its series is
// wanted.
func (e experiment) newTrial(wanted []series) *trial {
	t := &trial{name: e.name, samples: map[series]load.Sample{}}
	for _, workload := range e.workloads {
		if slices.Contains(wanted, t.series(workload)) {
			t.workloads = append(t.workloads, workload)
		}
	}
	if t.workloads == nil {
		return nil
	}
	return t
}

// start runs the experiment on a new cluster. Unless it fails, the caller must close the trial.
func (e experiment) start(ctx context.Context, o *options, t *trial) (err error) {
	if t.cluster, err = newCluster(o, e.nodes); err != nil {
		return err
	}
	err = errors.Join(e.run(ctx, t), t.checkRunning(), ctx.Err())
	if err != nil {
		t.close()
	}
	return err
}
