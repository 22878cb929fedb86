package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The table stands between these lines of this package's README.md.
const (
	tableBegin = "<!-- mutants: written by make mutants -->"
	tableEnd   = "<!-- mutants: end -->"
	tableHead  = "| | bug | killed by | seeds to kill | total seeds | seconds | other tests |\n" +
		"|---|---|---|---|---|---|---|\n"
)

// row returns a mutant's line of the table.
func row(m *mutant, o *outcome, l limits) string {
	by, median := "**survived**", "—"
	if n := o.median(); n != survived {
		median = strconv.Itoa(n)
	}
	if o.killed() {
		by = tally(o.by)
	}
	if n := o.survivals(); n > 0 && len(o.seeds) > 1 {
		by = strings.TrimPrefix(fmt.Sprintf("%s, survived ×%d", tally(o.by), n), ", ")
	}
	if l.runs == 0 {
		by = "not tried"
	}
	if o.survivals() > 0 && o.tried < l.seeds {
		by += fmt.Sprintf(" (timed out after %v, at %d of %d seeds)", l.within, o.tried, l.seeds)
	}
	return fmt.Sprintf("| %s | %s | %s | %s | %d | %d | %s |\n", m.id, m.title, by, median, o.tried,
		o.took.Round(time.Second)/time.Second, joined(o.tests))
}

// tally returns the names with how often each occurs, the most frequent first.
func tally(names []string) string {
	count := map[string]int{}
	for _, name := range names {
		count[name]++
	}
	distinct := slices.Compact(slices.Sorted(slices.Values(names)))
	slices.SortStableFunc(distinct, func(a, b string) int { return count[b] - count[a] })
	for i, name := range distinct {
		if len(names) > 1 {
			distinct[i] = fmt.Sprintf("%s ×%d", name, count[name])
		}
	}
	return strings.Join(distinct, ", ")
}

// describeCommit returns a sentence that names the commit checked out in root. It ignores changes
// to the table's own page, which an earlier run may have written.
func describeCommit(root string) string {
	commit, err := exec.Command("git", "-C", root, "rev-parse", "--short=8", "HEAD").Output()
	if err != nil {
		return "The commit of this run is unknown.\n"
	}
	text := "This run tested commit " + strings.TrimSpace(string(commit))
	changes, err := exec.Command("git", "-C", root, "status", "--porcelain", "--", ".",
		":!test/mutants/README.md").Output()
	if err != nil || len(changes) > 0 {
		text += ", with uncommitted changes"
	}
	return text + ".\n"
}

// writeTable puts rows into the document, in place of older rows of the same mutants. It removes
// the rows of mutants that no longer exist, and the older summary.
func writeTable(root string, all []mutant, rows map[string]string, summary string) error {
	path := filepath.Join(root, "test", "mutants", "README.md")
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	changed, err := replaceTable(string(text), all, rows, summary)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return os.WriteFile(path, []byte(changed), 0o644)
}

func replaceTable(text string, all []mutant, rows map[string]string, summary string) (
	string, error,
) {
	head, rest, begins := strings.Cut(text, tableBegin+"\n")
	old, tail, ends := strings.Cut(rest, tableEnd)
	if !begins || !ends {
		return "", fmt.Errorf("the markers around the table of mutants are missing")
	}
	known := map[string]string{}
	for line := range strings.Lines(old) {
		if cells := strings.Split(line, "|"); len(cells) > 2 {
			known[strings.TrimSpace(cells[1])] = line
		}
	}
	var b strings.Builder
	b.WriteString(head + tableBegin + "\n" + tableHead)
	for i := range all {
		line, ok := rows[all[i].id]
		if !ok {
			line = known[all[i].id]
		}
		b.WriteString(line)
	}
	for line := range strings.Lines(summary) {
		b.WriteString("\n" + line)
	}
	b.WriteString(tableEnd + tail)
	return b.String(), nil
}
