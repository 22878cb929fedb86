package main

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/drystone-store/drystone/bench/load"
)

// table is a header and rows of cells.
type table [][]string

func (t table) print(w io.Writer) {
	columns := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, cells := range t {
		fmt.Fprintln(columns, strings.Join(cells, "\t"))
	}
	columns.Flush()
	fmt.Fprintln(w)
}

func (r *results) print(w io.Writer) {
	fmt.Fprintf(w, "\n%s; a durable write takes %s ms\n\n", r.Machine.Description,
		formatNumber(r.Machine.SyncMs))
	r.seriesTable().print(w)
	t := table{{"row", "", "drystone", "baseline", "", "ratio (range)", "target"}}
	for _, c := range r.comparisons() {
		t = append(t, append([]string{c.name}, c.cells()...))
	}
	t.print(w)
	if m, ok := r.fitModel(); ok {
		m.fitTable(r).print(w)
		m.parameterTable().print(w)
		m.predictionTable().print(w)
	}
	if warning := r.Machine.warning(); warning != "" {
		fmt.Fprintln(w, warning)
	}
}

// seriesTable has the medians of every series.
func (r *results) seriesTable() table {
	t := table{{"medians", "per second", "p50 ms", "p99 ms", "CPU µs/op", "of which leader",
		"switches/op", "seconds"}}
	for _, s := range r.plan.allSeries() {
		if len(r.Samples[s]) == 0 {
			continue
		}
		m, cells := r.medians(s), []string{string(s)}
		figures := []float64{m.PerSecond, m.P50, m.P99, m.CPU, m.LeaderCPU, m.Switches, m.Seconds}
		for _, v := range figures {
			cells = append(cells, formatNumber(v))
		}
		t = append(t, cells)
	}
	return t
}

// cells returns the title, drystone's figure, the baseline's figure and name, the ratio and the
// target.
func (c comparison) cells() []string {
	var theirs, ratio, target string
	if c.baseline != "" {
		theirs = formatNumber(c.theirs) + c.metric.unit
		ratio = formatRatio(median(c.ratios))
		if len(c.ratios) > 1 {
			ratio += fmt.Sprintf(" (%s to %s)",
				formatRatio(slices.Min(c.ratios)), formatRatio(slices.Max(c.ratios)))
		}
	}
	if c.target != noTarget {
		target = fmt.Sprint("≥ ", c.target)
		if c.metric.lowerIsBetter {
			target = fmt.Sprint("≤ ", c.target)
		}
		if c.missed() {
			target += ", missed"
		}
	}
	ours := formatNumber(c.value) + c.metric.unit
	return []string{c.title, ours, theirs, string(c.baseline), ratio, target}
}

func formatSample(s load.Sample) string {
	if s.PerSecond == 0 {
		return formatNumber(s.Seconds) + " s"
	}
	if s.Instructions > 0 {
		return formatNumber(s.Instructions) + " instructions"
	}
	text := fmt.Sprintf("%s/s, p50 %s ms, p99 %s ms, CPU %s µs/op", formatNumber(s.PerSecond),
		formatNumber(s.P50), formatNumber(s.P99), formatNumber(s.CPU))
	if s.Failures > 0 {
		text += fmt.Sprintf(", %d failed: %s", s.Failures, s.Failure)
	}
	return text
}

func formatRatio(ratio float64) string {
	if ratio < 0.1 {
		return fmt.Sprintf("%.3f", ratio)
	}
	return fmt.Sprintf("%.2f", ratio)
}

func formatNumber(v float64) string { return formatDigits(v, 3) }

// formatDigits rounds to a number of significant digits, and groups thousands.
func formatDigits(v float64, digits int) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', digits, 64), 64)
	text := strconv.FormatFloat(rounded, 'f', -1, 64)
	if rounded >= 1000 && !math.IsInf(rounded, 0) {
		for at := len(text) - 3; at > 0; at -= 3 {
			text = text[:at] + "," + text[at:]
		}
	}
	return text
}
