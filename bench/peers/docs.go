package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// These are the paths that writeDocs updates. In a page, writeDocs replaces the text between the
// markers <!-- NAME --> and <!-- /NAME -->, which is called a block.
const (
	performancePage = "docs/reference/performance.md"
	resultsPage     = "bench/results.md"
	readme          = "README.md"
	picturesDir     = "bench/pictures"
)

// charts maps each row group that has a chart to the chart's file in picturesDir.
var charts = map[string]string{
	peersGroup: "performance.svg", librariesGroup: "performance-libraries.svg",
}

// writeDocs reads the result files in paths, and writes their figures into the pages below root. If
// a row has several results, the last one is used. A block for which the files have no results
// stays unchanged.
func writeDocs(root string, paths []string) error {
	byName := map[string]comparison{}
	blocks := map[string]string{}
	for _, path := range paths {
		r, err := readResults(path)
		if err != nil {
			return err
		}
		if r.Scale != 1 {
			return fmt.Errorf("%s is from a trial with -scale %v: run it at full size", path, r.Scale)
		}
		for _, c := range r.comparisons() {
			if c.isComplete() {
				byName[c.name] = c
			}
		}
		if r.Delays > 0 {
			blocks["delays"] = formatDelays(*r)
		}
		if m, ok := r.fitModel(); ok {
			blocks["model"] = formatBlock(m.fitTable(r).markdown(), r.caption(),
				m.parameterTable().markdown(), m.predictionTable().markdown())
		}
	}
	groups := map[string][]comparison{}
	for _, row := range rows {
		// Leave out the backlog drains in simulated zones. They have no peer, and serve only to compare
		// two builds of drystone.
		if c, found := byName[row.name]; found && !row.isZoneDrain() {
			groups[row.group] = append(groups[row.group], c)
		}
	}
	for _, group := range defaultGroups {
		if all := groups[group]; all != nil {
			blocks[group] = formatBlock(formatRatios(all), formatCaptions(all))
		}
	}
	if all := groups[zonesGroup]; all != nil {
		first := all[0].run
		if slices.ContainsFunc(all, func(c comparison) bool { return c.run.Zones != first.Zones }) {
			return errors.New("the rows of the zones have different delays: pass runs with the same delays")
		}
		blocks[zonesGroup] = formatBlock(zoneTable(all).markdown(), first.describeZones(),
			formatCaptions(all))
	}
	for group, file := range charts {
		if groups[group] == nil {
			continue
		}
		chart := drawChart(groups[group])
		if err := os.WriteFile(filepath.Join(root, picturesDir, file), chart, 0o666); err != nil {
			return err
		}
		image := "![Throughput of drystone, as a multiple of each peer's](pictures/" + file + ")"
		blocks[group] = "\n\n" + image + blocks[group]
	}
	if all := slices.Concat(groups["large"], groups["elections"]); all != nil {
		blocks["large"] = formatBlock(formatRatios(all), formatCaptions(all))
	}
	if err := replaceBlocks(filepath.Join(root, resultsPage), blocks); err != nil {
		return err
	}
	return writeSummaries(root, byName)
}

// formatDelays returns the rows about delayed items from a run of `make interference`.
func formatDelays(r results) string {
	r.plan = interferencePlan(0, 0, r.Delays, 0)
	t := table{{"", "drystone", "ratio to a tenth as many"}}
	for _, c := range r.comparisons() {
		cells := c.cells()
		t = append(t, []string{c.title, cells[1], cells[4]})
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

// formatRatios returns a Markdown table of the comparisons. If several rows compare the same figure
// of drystone with different baselines, only the first line shows that figure. The other baselines
// follow directly below it.
func formatRatios(all []comparison) string {
	t := table{{"", "drystone", "baseline", "which is", "ratio"}}
	for i, c := range all {
		isSame := func(other comparison) bool { return c.run == other.run && c.hasSameFigure(other.row) }
		if slices.ContainsFunc(all[:i], isSame) {
			continue
		}
		t = append(t, c.cells())
		for _, other := range all[i+1:] {
			if isSame(other) {
				t = append(t, append([]string{"", ""}, other.cells()[2:]...))
			}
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

// caption returns a paragraph that describes a run: its command, its number of rounds and the
// machine.
func (r *results) caption() string {
	rounds := 0
	for _, samples := range r.Samples {
		rounds = max(rounds, len(samples))
	}
	count := "one round"
	if rounds > 1 {
		count = fmt.Sprint(rounds, " rounds")
	}
	text := fmt.Sprintf("`%s`: %s on %s, where a durable write takes %s ms.", r.Command, count,
		r.Machine.Description, roughly(r.Machine.SyncMs))
	if warning := r.Machine.warning(); warning != "" {
		text += " " + warning
	}
	return wrap(text)
}

// wrap breaks a paragraph into lines of at most 100 columns.
func wrap(text string) string {
	const columns = 100
	var lines []string
	for word := range strings.FieldsSeq(text) {
		last := len(lines) - 1
		if last >= 0 && utf8.RuneCountInString(lines[last]+" "+word) <= columns {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return strings.Join(lines, "\n")
}
