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
	baselines          []series // the best one counts; with none, the row reports the metric itself
	target             float64  // a bound on the ratio; noTarget for none
}

const noTarget = -1

// metric is one figure of a sample.
type metric struct {
	unit          string
	lowerIsBetter bool
	of            func(load.Sample) float64
}

var (
	throughput = metric{"/s", false, func(s load.Sample) float64 { return s.PerSecond }}
	cpu        = metric{" µs", true, func(s load.Sample) float64 { return s.CPU }}
	p50        = metric{" ms", true, func(s load.Sample) float64 { return s.P50 }}
	duration   = metric{" ms", true, func(s load.Sample) float64 { return s.Seconds * 1000 }}
)

// defaultGroup has the rows that run unless -rows names others.
const defaultGroup = "peers"

var rows = peerRows()

func peerRows() (all []row) {
	add := func(name, title string, m metric, target float64, ours series, baselines ...series) {
		all = append(all, row{name, defaultGroup, title, m, ours, baselines, target})
	}
	// each adds a row for each number of callers, which replaces N in the other arguments.
	type targets map[int]float64
	each := func(name, title string, m metric, by targets, ours string, baselines ...string) {
		for _, callers := range []int{1, 64, 256, 1024} {
			target, found := by[callers]
			if !found {
				continue
			}
			fill := strings.NewReplacer("/N", fmt.Sprint("/", callers), " N ", fmt.Sprint(" ", callers, " "))
			var filled []series
			for _, baseline := range baselines {
				filled = append(filled, series(fill.Replace(baseline)))
			}
			title := strings.NewReplacer(" 1 connections", " 1 connection", " 1 callers", " 1 caller").
				Replace(fill.Replace(title))
			add(fill.Replace(name), title, m, target, series(fill.Replace(ours)), filled...)
		}
	}
	each("push/N", "HTTP push, N connections", throughput, targets{1: 2.5, 64: 4, 256: 3.5},
		"drystone push/N", "etcd put/N")
	each("client/N", "push with the Go client, N callers", throughput, targets{64: 2.5},
		"drystone client/N", "etcd put/N")
	each("get/N", "linearizable get, N connections", throughput, targets{64: 3, 256: 2.5},
		"drystone get/N", "etcd get/N")
	each("cpu/N", "CPU of all nodes per push, N connections", cpu, targets{256: 0.2},
		"drystone push/N", "etcd put/N")
	each("tls/N", "push with TLS and a token, N connections", throughput,
		targets{64: noTarget, 256: noTarget}, "drystone-tls push/N", "drystone push/N")
	add(failover, "writes stopped by a killed leader", duration, 0.05,
		"drystone failover", "etcd failover")
	each("log/N", "in process, N callers", throughput, targets{64: 2.8, 256: 2.8, 1024: 1.9},
		"drystone-log write/N", "hashicorp write/N", "hashicorp-tuned write/N")
	add("lone", "in process, p50 of a lone caller", p50, 0.7,
		"drystone-log write/1", "hashicorp write/1", "hashicorp-tuned write/1")
	each("keyed/N", "in process with idempotency keys, N callers", throughput, targets{1024: 0.8},
		"drystone-log keyed/N", "drystone-log write/N")
	each("floor/N", "share of the floor, N callers", throughput, targets{64: 0.8, 256: 0.5, 1024: 0.4},
		"drystone-log write/N", "floor write/N")
	return all
}

// selectRows returns the rows that a list names: by name, by group, or by the part before a slash.
func selectRows(list string) (selected []row, _ error) {
	names := strings.Split(list, ",")
	matches := func(r row, name string) bool {
		return name == r.name || name == r.group || strings.HasPrefix(r.name, name+"/")
	}
	for _, name := range names {
		if !slices.ContainsFunc(rows, func(r row) bool { return matches(r, name) }) {
			return nil, fmt.Errorf("-rows: there is no row %q; -help lists them", name)
		}
	}
	for _, r := range rows {
		if slices.ContainsFunc(names, func(name string) bool { return matches(r, name) }) {
			selected = append(selected, r)
		}
	}
	return selected, nil
}

// selectSeries returns the series of the rows. If systems is not empty, it leaves out those of
// other systems. A name also stands for its variants: hashicorp includes hashicorp-tuned.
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
			if s.system() == name || strings.HasPrefix(s.system(), name+"-") {
				kept = append(kept, s)
			}
		}
		if len(kept) == before {
			return nil, fmt.Errorf("-systems: none of the chosen rows uses the system %q", name)
		}
	}
	return kept, nil
}
