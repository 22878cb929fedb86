package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"

	"github.com/drystone-store/drystone/bench/load"
)

// results is what one run has measured, and its file's format.
type results struct {
	Command string                   `json:"command"`
	Scale   float64                  `json:"scale"`
	Machine machine                  `json:"machine"`
	Rows    []string                 `json:"rows"`
	Delays  int                      `json:"delays,omitempty"` // see plan
	Samples map[series][]load.Sample `json:"samples"`          // by round

	plan plan
}

func (r *results) save(path string) error {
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
	r.plan = standard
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
			&s.Seconds, &s.PerSecond, &s.P50, &s.P99, &s.CPU, &s.LeaderCPU, &s.Switches, &s.Bytes,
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
	run           *results
	baseline      series    // empty if none was measured
	value, theirs float64   // medians of ours and of the baseline
	ratios        []float64 // by round; the values themselves if the row has no baselines
}

// compare evaluates a row. ok is false if its series of drystone was not measured.
func (r *results) compare(row row) (c comparison, ok bool) {
	ours := r.values(row.ours, row.metric)
	if len(ours) == 0 {
		return c, false
	}
	c = comparison{row: row, run: r, value: median(ours)}
	if len(row.baselines) == 0 {
		c.ratios = ours
		if row.target == 0 { // it counts events that no round may have
			c.value = slices.Max(ours)
			c.ratios = []float64{c.value}
		}
	}
	for _, s := range row.baselines {
		theirs := r.values(s, row.metric)
		if len(theirs) != len(ours) {
			continue
		}
		if m := median(theirs); c.baseline == "" || (m < c.theirs) == row.metric.lowerIsBetter {
			c.baseline, c.theirs, c.ratios = s, m, nil
			for round := range ours {
				c.ratios = append(c.ratios, ours[round]/theirs[round])
			}
		}
	}
	return c, true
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

// missed reports whether the median ratio is on the wrong side of the target.
func (c comparison) missed() bool {
	if c.target == noTarget || len(c.ratios) == 0 {
		return false
	}
	order := cmp.Compare(median(c.ratios), c.target)
	return order != 0 && (order > 0) == c.metric.lowerIsBetter
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
