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

// The pages have blocks from <!-- NAME --> to <!-- /NAME -->, whose text is generated.
const (
	performancePage = "docs/reference/performance.md"
	benchPage       = "bench/README.md"
	readme          = "README.md"
	picturesDir     = "docs/pictures"
)

// charts has the file in picturesDir for each group that has a chart.
var charts = map[string]string{
	peersGroup: "performance.svg", librariesGroup: "performance-libraries.svg",
}

// writeDocs puts the figures from files of results into the pages below root. Of several results
// for a row, the last counts. A block for which the files have no results stays as it is.
func writeDocs(root string, paths []string) error {
	byName := map[string]comparison{}
	blocks := map[string]string{}
	benchBlocks := map[string]string{}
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
			benchBlocks["delays"] = formatDelays(*r)
		}
		if m, ok := r.fitModel(); ok {
			benchBlocks["model"] = formatBlock(m.fitTable(r).markdown(), r.caption(),
				m.parameterTable().markdown(), m.predictionTable().markdown())
		}
	}
	groups := map[string][]comparison{}
	for _, row := range rows {
		if c, found := byName[row.name]; found {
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
		image := "![Throughput of drystone, as a multiple of each peer's](../pictures/" + file + ")"
		blocks[group] = "\n\n" + image + blocks[group]
	}
	if all := slices.Concat(groups["large"], groups["elections"]); all != nil {
		benchBlocks["large"] = formatBlock(formatRatios(all), formatCaptions(all))
	}
	if err := replaceBlocks(filepath.Join(root, performancePage), blocks); err != nil {
		return err
	}
	if err := replaceBlocks(filepath.Join(root, benchPage), benchBlocks); err != nil {
		return err
	}
	return replaceBlocks(filepath.Join(root, readme), formatHeadlines(byName))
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

// formatRatios gives a figure of drystone once. Its further baselines follow in the next lines.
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

// caption says how and where a run was made.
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
	return wrap(text, "")
}

// wrap breaks a paragraph into indented lines of at most 100 columns.
func wrap(text, indent string) string {
	const columns = 100
	var lines []string
	for word := range strings.FieldsSeq(text) {
		last := len(lines) - 1
		if last >= 0 && utf8.RuneCountInString(lines[last]+" "+word) <= columns {
			lines[last] += " " + word
		} else {
			lines = append(lines, indent+word)
		}
	}
	return strings.Join(lines, "\n")
}

// formatHeadlines returns the README's blocks for which there are results.
func formatHeadlines(byName map[string]comparison) map[string]string {
	blocks := map[string]string{}
	add := func(name, format string, figures ...any) {
		end := "<!--_/" + name + "_-->" // takes the place of the block's end on the last line
		blocks[name] = "\n" + strings.TrimSuffix(wrap(fmt.Sprintf(format, figures...)+end, "  "), end)
	}
	// At the higher rates, etcd waits for the cores that all nodes share, which would flatter us.
	write, read := byName["zones/put/all/300"], byName["zones/get/leader/lone"]
	if write.run != nil && read.run != nil {
		add(zonesGroup, "In three simulated zones, the median put takes %.1f ms at 300 a second "+
			"(etcd: %.1f ms), and a lone linearizable get %.1f ms (etcd: %.1f ms).",
			write.value, write.theirs, read.value, read.theirs)
	}
	if push, get := byName["push/256"], byName["get/256"]; push.run != nil && get.run != nil {
		add("headline", "With 256 clients and three durable nodes sharing %d cores, it serves %s "+
			"pushes a second, %.1f times etcd's puts, and %s linearizable gets, %.1f times etcd's.",
			push.run.Machine.Cores, roughly(push.value), push.ratio.value, roughly(get.value),
			get.ratio.value)
	}
	if log := byName["log/256"]; log.run != nil {
		add(librariesGroup,
			"In process it commits %s writes a second, %.1f times as many as the fastest peer, %s.",
			roughly(log.value), log.ratio.value, log.peer())
	}
	many, lone := byName["jobs/river/64"], byName["jobs/river/1"]
	if many.run != nil && lone.run != nil {
		add(jobsGroup, "It runs %.1f times as many jobs as River on one PostgreSQL with 64 producers, "+
			"and %.1f times with one.", many.ratio.value, lone.ratio.value)
	}
	return blocks
}
