package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// The pages have blocks from <!-- NAME --> to <!-- /NAME -->, whose text is generated.
const (
	performancePage = "docs/reference/performance.md"
	chartPath       = "docs/pictures/performance.svg"
	benchPage       = "bench/README.md" // has the targets, and the figures of each series
	readme          = "README.md"
)

// writeDocs puts the figures from files of results into the pages below root. Of several results
// for a row, the last counts. A block for which the files have no results stays as it is.
func writeDocs(root string, paths []string, stdout io.Writer) error {
	byName := map[string]comparison{}
	blocks, benchBlocks := map[string]string{}, map[string]string{}
	for _, path := range paths {
		r, err := readResults(path)
		if err != nil {
			return err
		}
		if r.Scale != 1 {
			return fmt.Errorf("%s is from a trial with -scale %v: run it at full size", path, r.Scale)
		}
		for _, c := range r.comparisons() {
			if len(c.ratios) > 0 {
				byName[c.name] = c
			}
		}
		if r.Delays > 0 {
			benchBlocks["delays"] = formatDelays(*r)
		}
		if m, ok := r.fitModel(); ok {
			blocks["model"] = formatBlock(m.fitTable(r).markdown(), r.caption(),
				m.parameterTable().markdown(), m.predictionTable().markdown())
		}
	}
	groups := map[string][]comparison{}
	for _, row := range rows {
		if c, found := byName[row.name]; found {
			groups[row.group] = append(groups[row.group], c)
			if c.missed() {
				fmt.Fprintf(stdout, "%s misses its target: give the reason in %s\n", c.name, benchPage)
			}
		}
	}
	if all := groups[defaultGroup]; all != nil {
		if err := os.WriteFile(filepath.Join(root, chartPath), drawChart(all), 0o666); err != nil {
			return err
		}
		blocks["peers"] = formatBlock("![Throughput of drystone, as a multiple of each peer's]"+
			"(../pictures/performance.svg)", formatRatios(all), formatCaptions(all))
		benchBlocks["peers"] = formatBlock(formatTargets(all), formatLatencies(all), formatCaptions(all))
	}
	for _, group := range []string{jobsGroup, scriptsGroup} {
		if all := groups[group]; all != nil {
			blocks[group] = formatBlock(formatRatios(all), formatCaptions(all))
			benchBlocks[group] = formatBlock(formatTargets(all), formatLatencies(all), formatCaptions(all))
		}
	}
	if all := slices.Concat(groups["large"], groups["elections"]); all != nil {
		blocks["large"] = formatBlock(formatRatios(all), formatCaptions(all))
		benchBlocks["large"] = formatBlock(formatTargets(all), formatCaptions(all))
	}
	if err := replaceBlocks(filepath.Join(root, performancePage), blocks); err != nil {
		return err
	}
	if err := replaceBlocks(filepath.Join(root, benchPage), benchBlocks); err != nil {
		return err
	}
	if headline, ok := formatHeadline(byName); ok {
		return replaceBlocks(filepath.Join(root, readme), map[string]string{"headline": headline})
	}
	return nil
}

// formatDelays returns the rows about delayed items from a run of `make interference`.
func formatDelays(r results) string {
	r.plan = interferencePlan(0, 0, r.Delays, 0)
	t := table{{"", "drystone", "ratio (lowest to highest)", "target"}}
	for _, c := range r.comparisons() {
		cells := c.cells()
		t = append(t, []string{c.title, cells[1], cells[4], cells[5]})
	}
	return formatBlock(t.markdown(), r.caption())
}

func replaceBlocks(path string, blocks map[string]string) error {
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	for name, text := range blocks {
		begin, end := "<!-- "+name+" -->", "<!-- /"+name+" -->"
		block := regexp.MustCompile("(?s)" + begin + ".*" + end)
		if !block.Match(page) {
			return fmt.Errorf("%s has no block from %s to %s", path, begin, end)
		}
		page = block.ReplaceAllLiteral(page, []byte(begin+text+end))
	}
	return os.WriteFile(path, page, 0o666)
}

func formatBlock(paragraphs ...string) string {
	return "\n\n" + strings.Join(paragraphs, "\n\n") + "\n\n"
}

func (t table) markdown() string {
	var lines []string
	for _, cells := range t {
		lines = append(lines, "| "+strings.Join(cells, " | ")+" |")
	}
	return strings.Join(slices.Insert(lines, 1, strings.Repeat("|---", len(t[0]))+"|"), "\n")
}

func formatRatios(all []comparison) string {
	t := table{{"", "drystone", "baseline", "which is", "ratio (lowest to highest)"}}
	for _, c := range all {
		t = append(t, c.cells()[:len(t[0])])
	}
	return t.markdown()
}

// formatTargets returns a table of the rows that have a target.
func formatTargets(all []comparison) string {
	t := table{{"row", "", "ratio (lowest to highest)", "target"}}
	for _, c := range all {
		if cells := c.cells(); c.target != noTarget {
			t = append(t, []string{"`" + c.name + "`", c.title, cmp.Or(cells[4], cells[1]), cells[5]})
		}
	}
	return t.markdown()
}

// formatCaptions returns a caption for each run that the rows draw on.
func formatCaptions(all []comparison) string {
	var captions []string
	for _, c := range all {
		if caption := c.run.caption(); !slices.Contains(captions, caption) {
			captions = append(captions, caption)
		}
	}
	return strings.Join(captions, "\n\n")
}

// formatLatencies returns a table of the series behind the rows of throughput.
func formatLatencies(all []comparison) string {
	runs := map[series]*results{}
	for _, c := range all {
		if c.metric.unit == throughput.unit {
			runs[c.ours], runs[c.baseline] = c.run, c.run
		}
	}
	t := table{{"system and workload", "per second", "p50", "p99", "CPU of all nodes, each"}}
	for _, s := range standard.allSeries() {
		if r := runs[s]; r != nil {
			m := r.medians(s)
			t = append(t, []string{string(s), formatNumber(m.PerSecond), formatNumber(m.P50) + " ms",
				formatNumber(m.P99) + " ms", formatNumber(m.CPU) + " µs"})
		}
	}
	return t.markdown()
}

// caption says how and where a run was made.
func (r *results) caption() string {
	count := "one round"
	if rounds := len(slices.Collect(maps.Values(r.Samples))[0]); rounds > 1 {
		count = fmt.Sprint("medians of ", rounds, " rounds")
	}
	text := fmt.Sprintf("`%s`: %s on %s, where a durable write takes %s ms.", r.Command, count,
		r.Machine.Description, roughly(r.Machine.SyncMs))
	if warning := r.Machine.warning(); warning != "" {
		text += " " + warning
	}
	return text
}

func formatHeadline(byName map[string]comparison) (_ string, ok bool) {
	push, get, log := byName["push/256"], byName["get/256"], byName["log/256"]
	if push.run == nil || get.run == nil || log.run == nil {
		return "", false
	}
	return fmt.Sprintf("\n  With 256 clients and three durable nodes sharing %d cores, it serves %s "+
		"pushes a second, %.1f times etcd's puts, and %s linearizable gets, %.1f times etcd's.\n"+
		"  In process it commits %s writes a second, %.1f times as many as hashicorp/raft.",
		push.run.Machine.Cores, roughly(push.value), median(push.ratios), roughly(get.value),
		median(get.ratios), roughly(log.value), median(log.ratios)), true
}
