package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/bench/load"
)

// row is one comparison: the ratio of a metric between a series of drystone and a baseline.
type row struct {
	name, group, title string
	metric             metric
	ours               series
	baselines          []series // the best is compared with ours; if empty, there is no ratio
	long               bool     // measure longer, to span snapshots or to reduce the uncertainty
	ofBuilds           bool     // the baseline is another build of drystone
	ofWorstRound       bool     // report the highest figure of all rounds, not the median
	limit              float64  // see checkLimit; 0 for none
}

// hasSameFigure reports whether two rows show the same metric of the same series of drystone.
func (r row) hasSameFigure(other row) bool {
	// A metric's function cannot be compared, and several metrics share a unit. So apply both
	// functions to a sample with distinct values, and compare the results.
	probe := load.Sample{Seconds: 1, P50: 2, P99: 3, Max: 4, Late: 5}
	return r.ours == other.ours && r.metric.unit == other.metric.unit &&
		r.metric.of(probe) == other.metric.of(probe)
}

// metric is one figure of a sample.
type metric struct {
	unit          string
	lowerIsBetter bool
	of            func(load.Sample) float64
}

var (
	throughput = metric{"/s", false, func(s load.Sample) float64 { return s.PerSecond }}
	cpu        = metric{" µs", true, func(s load.Sample) float64 { return s.CPU }}
	coreShare  = metric{" % of a core", true, func(s load.Sample) float64 { return s.CPU / 1e4 }}
	p50        = metric{" ms", true, func(s load.Sample) float64 { return s.P50 }}
	p99        = metric{" ms", true, func(s load.Sample) float64 { return s.P99 }}
	duration   = metric{" ms", true, func(s load.Sample) float64 { return s.Seconds * 1000 }}
	elections  = metric{"", true, func(s load.Sample) float64 { return float64(s.Elections) }}
)

const peersGroup, librariesGroup = "peers", "libraries"

// defaultGroups are the row groups that run unless -rows selects other rows.
var defaultGroups = []string{
	zonesGroup, peersGroup, librariesGroup, jobsGroup, pipelinesGroup, backlogGroup, kindsGroup,
	groupsGroup, transactionsGroup, scriptsGroup, pythonGroup, nodeJSGroup,
}

var rows = slices.Concat(
	inGroup(zonesGroup, zoneRows),
	inGroup(peersGroup,
		perCallers(row{
			name: "push/#", title: "HTTP push, # connections", metric: throughput,
			ours: "drystone push/#", baselines: []series{"etcd put/#"},
		}, 1, 64, 256),
		perCallers(row{
			name: "client/#", title: "push with the Go client, # callers", metric: throughput,
			ours: "drystone client/#", baselines: []series{"etcd put/#"},
		}, 64),
		perCallers(row{
			name: "get/#", title: "linearizable get, # connections", metric: throughput,
			ours: "drystone get/#", baselines: []series{"etcd get/#"},
		}, 64, 256),
		perCallers(row{
			name: "mixed/#", title: "nine gets to a put, # connections", metric: throughput,
			ours: "drystone mixed/#", baselines: []series{"etcd mixed/#"},
		}, 256),
		perCallers(row{
			name: "cpu/#", title: "CPU of all nodes per push, # connections", metric: cpu,
			ours: "drystone push/#", baselines: []series{"etcd put/#"},
		}, 256),
		perCallers(row{
			name: "tls/#", title: "push with TLS and a token, # connections", metric: throughput,
			ours: "drystone-tls push/#", baselines: []series{"drystone push/#"},
		}, 64, 256),
		[]row{{
			name: failover, title: "writes stopped by a killed leader", metric: duration,
			ours: "drystone failover", baselines: []series{"etcd failover"},
		}},
		redisRows(),
		farRows,
	),
	inGroup(librariesGroup, libraryRows),
	inGroup(jobsGroup, jobRows()),
	inGroup(pipelinesGroup, pipelineRows()),
	inGroup(backlogGroup, backlogRows(backlogWorkloads)),
	inGroup(kindsGroup, backlogRows(kindWorkloads)),
	inGroup(groupsGroup, groupRows()),
	inGroup(transactionsGroup, transactionRows()),
	inGroup(scriptsGroup, scriptRows(), valkeyRows()),
	inGroup(pythonGroup, pythonRows()),
	inGroup(nodeJSGroup, nodeJSRows()),
	inGroup("large", []row{{
		name: "items", title: "pushes and pops on 10 million items", metric: throughput,
		ours: "drystone-items many", baselines: []series{"drystone-items few"},
	}, {
		name: "stacks", title: "pushes to a million stacks", metric: throughput,
		ours: "drystone-stacks many", baselines: []series{"drystone-stacks few"},
	}, {
		name: "snapshot", title: "p99 of puts during a snapshot", metric: p99,
		ours: "drystone-snapshot saving", baselines: []series{"drystone-snapshot calm"},
	}, {
		name: "catch-up/three", title: "while a follower catches up on 2 GB", metric: throughput,
		ours: "drystone-catch-up during", baselines: []series{"drystone-catch-up after"},
	}, {
		name: "catch-up/two", title: "the same, against two nodes", metric: throughput,
		ours:      "drystone-catch-up during",
		baselines: []series{"drystone-catch-up down"},
	}}),
	inGroup("elections", []row{{
		name: "elections", title: "elections in ten minutes of full load", metric: elections,
		ours: "drystone-elections load", ofWorstRound: true,
	}}),
	inGroup("nodes", sizeRows()),
)

var libraryRows = slices.Concat(
	[]row{{
		name: "log/64", title: "in process, 64 callers", metric: throughput,
		ours: "drystone-log write/64", baselines: libraryPeers("write/64"),
	}, {
		name: "log/256", title: "in process, 256 callers", metric: throughput,
		ours: "drystone-log write/256", baselines: libraryPeers("write/256"),
	}, {
		name: "log/1024", title: "in process, 1024 callers", metric: throughput,
		ours: "drystone-log write/1024", baselines: libraryPeers("write/1024"), long: true,
	}, {
		name: "p99/1024", title: "in process, p99 of 1024 callers", metric: p99,
		ours: "drystone-log write/1024", baselines: libraryPeers("write/1024"), long: true,
	}, {
		name: "keyed/1024", title: "in process with keys, 1024 callers", metric: throughput,
		ours: "drystone-log-keyed keyed/1024", long: true,
		// hashicorp/raft does not deduplicate, so it is not a baseline here.
		baselines: []series{"dragonboat keyed/1024"},
	}, {
		name: "log/10000", title: "in process, 10000 callers", metric: throughput,
		ours: "drystone-log-many write/10000", baselines: []series{"drystone-log write/1024"},
	}, {
		name: "ordered", title: "in process, one ordered producer", metric: throughput,
		ours: "drystone-log ordered/512", baselines: libraryPeers("ordered/512"),
	}, {
		name: "lone", title: "in process, p50 of a lone caller", metric: p50,
		ours: "drystone-log write/1", baselines: libraryPeers("write/1"),
	}},
	perCallers(row{
		name: "floor/#", title: "share of the floor, # callers", metric: throughput,
		ours: "drystone-log write/#", baselines: []series{"floor write/#"},
	}, 64, 256, 1024),
	[]row{
		newRow("idle/log", "CPU of three idle nodes, in process", coreShare,
			"drystone-log-new idle", "hashicorp idle"),
		newRow("idle/serve", "CPU of three idle nodes with a Redis port", coreShare,
			"drystone-new idle", "hashicorp idle"),
	},
)

// libraryPeers returns the baselines for an in-process workload. It leaves out hashicorp/raft with
// its default settings if the commands in flight exceed one of that library's batches. The reason
// is that when proposals stop, as at the end of a benchmark turn, the library sends its remaining
// commands at only one batch every 75 ms.
func libraryPeers(workload series) []series {
	const hashicorpBatch = 64
	peers := []series{"dragonboat " + workload, "hashicorp-tuned " + workload}
	if _, inFlight := splitWorkload(string(workload)); inFlight <= hashicorpBatch {
		peers = append(peers, "hashicorp "+workload)
	}
	return peers
}

func inGroup(group string, lists ...[]row) []row {
	all := slices.Concat(lists...)
	for i := range all {
		all[i].group = group
	}
	return all
}

// perCallers returns a copy of pattern for each number of callers in counts, with # replaced by
// that number.
func perCallers(pattern row, counts ...int) (all []row) {
	for _, callers := range counts {
		fill := strings.NewReplacer("#", fmt.Sprint(callers)).Replace
		r := row{
			name: fill(pattern.name), title: fill(pattern.title), metric: pattern.metric,
			ours: series(fill(string(pattern.ours))),
		}
		if callers == 1 {
			r.title = strings.TrimSuffix(r.title, "s")
		}
		for _, baseline := range pattern.baselines {
			r.baselines = append(r.baselines, series(fill(string(baseline))))
		}
		all = append(all, r)
	}
	return all
}

// sizeRows returns the rows for each cluster size. fitModel fits the throughput model to their
// samples.
func sizeRows() (all []row) {
	for _, nodes := range clusterSizes {
		name, title := fmt.Sprint("nodes/", nodes), fmt.Sprint("a cluster of ", nodes)
		all = append(all, row{
			name: name + "/1", title: title + ", p50 of a lone push", metric: p50,
			ours: sizeSeries(nodes, 1),
		}, row{
			name: name + "/256", title: title + ", 256 connections", metric: throughput,
			ours: sizeSeries(nodes, 256),
		})
	}
	return all
}

// selectRows returns the standard plan with only the rows that the comma-separated list selects. An
// element is a row's name, a row group, or the part of a row's name before a slash.
func selectRows(list string) (plan, error) {
	p := plan{experiments: experiments, contenders: contenders}
	names := strings.Split(list, ",")
	matches := func(r row, name string) bool {
		return name == r.name || name == r.group || strings.HasPrefix(r.name, name+"/")
	}
	for _, name := range names {
		if !slices.ContainsFunc(rows, func(r row) bool { return matches(r, name) }) {
			return p, fmt.Errorf("-rows: there is no row %q; -help lists them", name)
		}
	}
	for _, r := range rows {
		if slices.ContainsFunc(names, func(name string) bool { return matches(r, name) }) {
			p.rows = append(p.rows, r)
		}
	}
	return p, nil
}

// selectSeries returns the series of the rows. If the comma-separated list systems is not empty, it
// returns only the series of those systems. A name also stands for its variants: hashicorp includes
// hashicorp-tuned.
func selectSeries(rows []row, systems string) (wanted []series, _ error) {
	for _, r := range rows {
		wanted = append(append(wanted, r.ours), r.baselines...)
	}
	if systems == "" {
		return wanted, nil
	}
	var kept []series
	for name := range strings.SplitSeq(systems, ",") {
		before := len(kept)
		for _, s := range wanted {
			system, _, _ := strings.Cut(s.system(), "@")
			if system == name || strings.HasPrefix(system, name+"-") {
				kept = append(kept, s)
			}
		}
		if len(kept) == before {
			return nil, fmt.Errorf("-systems: none of the chosen rows uses the system %q", name)
		}
	}
	return kept, nil
}

// newRow returns a row with one baseline, or with none if baseline is "".
func newRow(name, title string, m metric, ours, baseline string) row {
	r := row{name: name, title: title, metric: m, ours: series(ours)}
	if baseline != "" {
		r.baselines = []series{series(baseline)}
	}
	return r
}
