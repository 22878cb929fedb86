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
	t := table{{"row", "", "drystone", "baseline", "", "ratio (95 %)"}}
	noisy := false
	for _, c := range r.comparisons() {
		cells := append([]string{c.name}, c.cells()...)
		if c.regressed() {
			cells[len(cells)-1] += "  WORSE than the other build"
		}
		t = append(t, cells)
		noisy = noisy || r.plan.maxMargin > 0 && c.ratio.margin > r.plan.maxMargin*c.ratio.value
	}
	t.print(w)
	if t := zoneTable(r.comparisons()); len(t) > 1 {
		t.print(w)
		fmt.Fprintln(w, r.describeZones())
	}
	if noisy {
		fmt.Fprintf(w, "The machine was too noisy to tell a difference of %.0f %%. "+
			"Stop other programs, or raise -rounds.\n", 100*r.plan.maxMargin)
	}
	if m, ok := r.fitModel(); ok {
		m.fitTable(r).print(w)
		m.parameterTable().print(w)
		m.predictionTable().print(w)
	}
	if warning := r.Machine.warning(); warning != "" {
		fmt.Fprintln(w, warning)
	}
}

// seriesTable returns a table with the medians of every series.
func (r *results) seriesTable() table {
	t := table{{"medians", "per second", "p50 ms", "p99 ms", "CPU µs/op", "of which leader",
		"switches/op", "seconds"}}
	var names []series
	for _, row := range r.plan.rows {
		for _, s := range append([]series{row.ours}, row.baselines...) {
			name := r.plan.nameSamples(row, s)
			if len(r.Samples[name]) > 0 && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	for _, s := range names {
		m, cells := r.medians(s), []string{s.String()}
		figures := []float64{m.PerSecond, m.P50, m.P99, m.CPU, m.LeaderCPU, m.Switches, m.Seconds}
		for _, v := range figures {
			cells = append(cells, formatNumber(v))
		}
		t = append(t, cells)
	}
	return t
}

// cells returns the title, drystone's figure, the baseline's figure and name, and the ratio.
func (c comparison) cells() []string {
	var theirs, ratio string
	if c.baseline != "" {
		theirs = formatNumber(c.theirs) + c.metric.unit
		ratio = c.ratio.String()
	}
	ours := formatNumber(c.value) + c.metric.unit
	return []string{c.title, ours, theirs, string(c.baseline), ratio}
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
