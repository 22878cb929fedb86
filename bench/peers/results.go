package main

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"slices"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/bench/zones"
)

// results holds the measurements of one run. Its JSON encoding is the format of the result files.
type results struct {
	Command  string                   `json:"command"`
	Scale    float64                  `json:"scale"`
	Machine  machine                  `json:"machine"`
	Rows     []string                 `json:"rows"`
	Delays   int                      `json:"delays,omitempty"` // see plan.delays
	Zones    zones.Delays             `json:"zones,omitzero"`
	Samples  map[series][]load.Sample `json:"samples"` // one for each round; keys: nameSamples
	Failures []string                 `json:"failures,omitempty"`

	plan plan
}

// save writes the results to path as JSON. It does nothing if path is empty.
func (r *results) save(path string) error {
	if path == "" {
		return nil
	}
	data, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(data, '\n'), 0o666)
}

func readResults(path string) (r *results, _ error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(data, &r); err != nil || r == nil || len(r.Samples) == 0 {
		return nil, fmt.Errorf("%s is not a file of results from this benchmark", path)
	}
	r.plan = standard.withSavedBuilds(r.Rows)
	return r, nil
}

// values returns a metric of a series, by round.
func (r *results) values(s series, m metric) (values []float64) {
	for _, sample := range r.Samples[s] {
		values = append(values, m.of(sample))
	}
	return values
}

// medians returns the median of each figure of a series.
func (r *results) medians(s series) (m load.Sample) {
	fields := func(s *load.Sample) []*float64 {
		return []*float64{
			&s.Seconds, &s.PerSecond, &s.P50, &s.P99, &s.CPU, &s.LeaderCPU, &s.Switches,
		}
	}
	for i, field := range fields(&m) {
		*field = median(r.values(s, metric{of: func(s load.Sample) float64 { return *fields(&s)[i] }}))
	}
	return m
}

// comparison is the outcome of a row.
type comparison struct {
	row
	run      *results
	baseline series // empty if none was measured
	// value is the mean of drystone's figures, and theirs is the mean of the baseline's. Without a
	// baseline, value is the median, or the maximum for a row with ofWorstRound.
	value, theirs float64
	ratio         ratio
}

// compare evaluates a row. ok is false if the run has no samples of drystone for that row.
func (r *results) compare(row row) (c comparison, ok bool) {
	values := r.values(row.ours, row.metric)
	if len(values) == 0 {
		return c, false
	}
	c = comparison{row: row, run: r, value: median(values)}
	if row.ofWorstRound {
		c.value = slices.Max(values)
	}
	for _, s := range row.baselines {
		ours, theirs := r.pairs(row, s)
		if len(ours) == 0 {
			continue
		}
		estimate := estimateRatio(ours, theirs)
		if c.baseline == "" || row.metric.isWorse(estimate.value, c.ratio.value) {
			c = comparison{row, r, s, mean(ours), mean(theirs), estimate}
		}
	}
	return c, true
}

// pairs returns a row's figures from the rounds that have measured both drystone and a baseline.
func (r *results) pairs(row row, baseline series) (ours, theirs []float64) {
	baseline = r.plan.nameSamples(row, baseline)
	for _, our := range r.Samples[row.ours] {
		for _, their := range r.Samples[baseline] {
			if our.Round == their.Round {
				ours = append(ours, row.metric.of(our))
				theirs = append(theirs, row.metric.of(their))
			}
		}
	}
	return ours, theirs
}

// nameSamples returns the key in Samples for one of a row's series.
func (p plan) nameSamples(row row, s series) series {
	for _, e := range p.contenders {
		if e.name == s.system() && slices.Contains(e.workloads, s.workload()) {
			return s.beside(row.ours)
		}
	}
	return s
}

// comparisons evaluates the rows that the run was asked for.
func (r *results) comparisons() (all []comparison) {
	for _, row := range r.plan.rows {
		if c, ok := r.compare(row); ok && slices.Contains(r.Rows, row.name) {
			all = append(all, c)
		}
	}
	return all
}

// isComplete reports whether the row has a baseline's figure, or needs none.
func (c comparison) isComplete() bool { return c.baseline != "" || len(c.baselines) == 0 }

// checkLimit returns an error if the ratio exceeds the row's limit. In a row without baselines, the
// limit applies to the figure itself.
func (c comparison) checkLimit() error {
	figure := c.value
	if c.baseline != "" {
		figure = c.ratio.value
	}
	if c.limit == 0 || !c.isComplete() || figure <= c.limit {
		return nil
	}
	return fmt.Errorf("%s: %s exceeds the limit of %v", c.title, formatNumber(figure), c.limit)
}

// regressed reports whether drystone is worse than another build by more than the uncertainty.
func (c comparison) regressed() bool {
	return c.ofBuilds && c.baseline != "" && c.metric.isWorse(c.ratio.value, 1) &&
		math.Abs(c.ratio.value-1) > c.ratio.margin
}

func (m metric) isWorse(a, b float64) bool {
	if m.lowerIsBetter {
		return a > b
	}
	return a < b
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
