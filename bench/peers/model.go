package main

import (
	"fmt"
	"math"
	"slices"
)

// clusterSizes are the numbers of nodes that the model is fitted to.
var clusterSizes = []int{1, 3, 5, 7}

func sizeSeries(nodes, connections int) series {
	return series(fmt.Sprintf("drystone-%d-nodes push/%d", nodes, connections))
}

// model predicts the latency and throughput of a cluster whose nodes each have a machine of their
// own. bench/README.md explains it.
type model struct {
	leaderCPU   line    // µs of CPU per write under load, as a function of the follower count
	software    line    // ms of a lone write minus its sync, as a function of the follower count
	followerCPU float64 // µs of one follower's CPU per write under load
}

// line is the function base + slope × x.
type line struct{ base, slope float64 }

func (l line) at(x int) float64 { return l.base + l.slope*float64(x) }

func (l line) String() string {
	return fmt.Sprintf("(%s + %s × followers)", formatNumber(l.base), formatNumber(l.slope))
}

// fitLine fits a line to the points by least squares. It minimizes the relative errors, because a
// measurement's noise grows with its value. It clamps a negative slope to 0, because xs counts
// followers, and another follower cannot make a write cheaper.
func fitLine(xs, ys []float64) line {
	var weights, meanX, meanY, covariance, variance float64
	weight := func(i int) float64 { return 1 / (ys[i] * ys[i]) }
	for i := range xs {
		weights += weight(i)
	}
	for i := range xs {
		meanX += weight(i) / weights * xs[i]
		meanY += weight(i) / weights * ys[i]
	}
	for i := range xs {
		covariance += weight(i) * (xs[i] - meanX) * (ys[i] - meanY)
		variance += weight(i) * (xs[i] - meanX) * (xs[i] - meanX)
	}
	slope := max(0, covariance/variance)
	return line{meanY - slope*meanX, slope}
}

// fitModel fits the model to the run's samples. ok is false unless the run has measured every
// cluster size.
func (r *results) fitModel() (m model, ok bool) {
	var followers, leaderCPU, latency, followerCPU []float64
	for _, nodes := range clusterSizes {
		if len(r.Samples[sizeSeries(nodes, 1)]) == 0 || len(r.Samples[sizeSeries(nodes, 256)]) == 0 {
			return m, false
		}
		lone, loaded := r.medians(sizeSeries(nodes, 1)), r.medians(sizeSeries(nodes, 256))
		followers = append(followers, float64(nodes-1))
		leaderCPU = append(leaderCPU, loaded.LeaderCPU)
		latency = append(latency, lone.P50)
		if nodes > 1 {
			followerCPU = append(followerCPU, (loaded.CPU-loaded.LeaderCPU)/float64(nodes-1))
		}
	}
	software := fitLine(followers, latency)
	software.base -= r.Machine.SyncMs
	return model{
		leaderCPU: fitLine(followers, leaderCPU), software: software,
		followerCPU: median(followerCPU),
	}, true
}

// The model assumes these values for every placement.
const (
	assumedCores  = 8
	assumedSyncMs = 0.5
	assumedBytes  = 150 // sent to one follower for each write of 128 bytes
)

// These constants copy the limits with which package replica pipelines entries.
const (
	maxEntryBytes = 4 << 20 // with this many bytes in flight, a leader proposes no further entry
	minSpacingMs  = 4
	maxWindow     = 8
)

// placement describes the network of a hypothetical cluster, for which the model predicts figures.
type placement struct {
	name        string
	roundTripMs float64 // from the leader to its nearest majority
	gigabits    float64 // the leader's outgoing bandwidth in Gbit/s
}

var placements = []placement{
	{"one rack", 0.1, 10}, {"three zones", 1, 5}, {"three continents", 100, 1},
}

// window returns the number of entries that a leader at full load has in flight on this network.
func (p placement) window() float64 {
	return min(max(math.Floor(p.roundTripMs/minSpacingMs), 1), maxWindow)
}

// roundMs returns the time to commit one entry.
func (m model) roundMs(p placement, nodes int) float64 {
	return max(0, m.software.at(nodes-1)) + assumedSyncMs + p.roundTripMs
}

// ceiling returns the highest rate of writes that any number of callers can reach, and the name of
// the resource that limits it.
func (m model) ceiling(p placement, nodes int) (perSecond float64, limit string) {
	names := []string{"the leader's cores", "applying in order", "bandwidth", "bytes in flight"}
	rates := []float64{
		assumedCores * 1e6 / m.leaderCPU.at(nodes-1),
		1e6 / m.followerCPU,
		p.gigabits * 1e9 / 8 / (assumedBytes * float64(nodes-1)),
		maxEntryBytes * 1000.0 / assumedBytes / m.roundMs(p, nodes),
	}
	return slices.Min(rates), names[slices.Index(rates, slices.Min(rates))]
}

// throughput returns the writes per second that callers in a closed loop reach. A write's latency
// has three parts: the wait until the leader may propose another entry, the commit of that entry,
// and the time to process one write of every caller.
func (m model) throughput(p placement, nodes, callers int) float64 {
	ceiling, _ := m.ceiling(p, nodes)
	waitMs := (1 + 1/p.window()) * m.roundMs(p, nodes)
	return float64(callers) / (waitMs/1000 + float64(callers)/ceiling)
}

// fitTable returns a table that shows, for each cluster size, the measured figures and the model's
// fitted values.
func (m model) fitTable(r *results) table {
	t := table{{"nodes", "lone push, p50", "fitted", "throughput, relative to one node",
		"leader's CPU per push", "fitted"}}
	single := r.medians(sizeSeries(1, 256))
	for _, nodes := range clusterSizes {
		lone, loaded := r.medians(sizeSeries(nodes, 1)), r.medians(sizeSeries(nodes, 256))
		t = append(t, []string{
			fmt.Sprint(nodes), formatNumber(lone.P50) + " ms",
			formatNumber(m.software.at(nodes-1)+r.Machine.SyncMs) + " ms",
			fmt.Sprintf("%.2f", loaded.PerSecond/single.PerSecond), formatNumber(loaded.LeaderCPU) + " µs",
			formatNumber(m.leaderCPU.at(nodes-1)) + " µs",
		})
	}
	return t
}

func (m model) parameterTable() table {
	return table{
		{"parameter", "value", "source"},
		{"software", m.software.String() + " ms", "fitted"},
		{"leader CPU", m.leaderCPU.String() + " µs", "fitted"},
		{"follower CPU", formatNumber(m.followerCPU) + " µs", "measured"},
		{"bytes", fmt.Sprint(assumedBytes), "assumed"},
		{"fsync", fmt.Sprint(assumedSyncMs, " ms"), "assumed"},
		{"cores", fmt.Sprint(assumedCores), "assumed"},
	}
}

func (m model) predictionTable() table {
	t := table{{"placement (assumed round trip, bandwidth)", "nodes", "lone write", "256 callers",
		"10,000 callers", "ceiling", "set by"}}
	for _, p := range placements {
		for _, nodes := range clusterSizes[1:] {
			ceiling, limit := m.ceiling(p, nodes)
			t = append(t, []string{
				fmt.Sprintf("%s (%v ms, %v Gbit/s)", p.name, p.roundTripMs, p.gigabits), fmt.Sprint(nodes),
				roughly(m.roundMs(p, nodes)) + " ms", roughly(m.throughput(p, nodes, 256)) + "/s",
				roughly(m.throughput(p, nodes, 10_000)) + "/s", roughly(ceiling) + "/s", limit,
			})
		}
	}
	return t
}

// roughly formats a number with two significant digits. A prediction is no more accurate than that.
func roughly(v float64) string { return formatDigits(v, 2) }
