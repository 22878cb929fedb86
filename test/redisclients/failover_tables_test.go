package redisclients

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// jobTotals is a sum of jobCounts.
type jobTotals struct{ acknowledged, lost, ranTwice, exits, failed int }

func (s jobTotals) String() string {
	return fmt.Sprintf("%d / %d / %d", s.lost, s.ranTwice, s.exits)
}

func (s *jobTotals) add(more jobTotals) {
	s.acknowledged += more.acknowledged
	s.lost += more.lost
	s.ranTwice += more.ranTwice
	s.exits += more.exits
	s.failed += more.failed
}

// trialResult has the figures of one run of a system.
type trialResult struct {
	system                  string
	run                     int
	hadAllEvents, isDrained bool
	cells                   []trialCell
}

type trialCell struct {
	event, library string
	totals         jobTotals
}

// collect stores the figures of a trial. It also logs them, in case the test is interrupted.
func (result *trialResult) collect(r *jobTrial) {
	for i, event := range r.events[:r.begun] {
		for _, q := range r.queues {
			c := q.count(i)
			totals := jobTotals{c.acknowledged, len(c.lost), c.ranTwice, c.exits, c.failed}
			result.cells = append(result.cells, trialCell{event.name, q.name, totals})
			r.t.Logf("%s/%d, %s, %s: %v of %d jobs, %d failed enqueues", result.system, result.run,
				event.name, q.name, totals, c.acknowledged, c.failed)
		}
	}
}

type failoverResults []*trialResult

// of returns the runs of a system, in their order.
func (results failoverResults) of(system string) failoverResults {
	isOther := func(r *trialResult) bool { return r.system != system }
	runs := slices.DeleteFunc(slices.Clone(results), isOther)
	slices.SortFunc(runs, func(a, b *trialResult) int { return a.run - b.run })
	return runs
}

// sum adds up the figures of an event and a library. An empty name selects all of them.
func (results failoverResults) sum(event, library string) (sum jobTotals) {
	for _, r := range results {
		for _, c := range r.cells {
			if (event == "" || c.event == event) && (library == "" || c.library == library) {
				sum.add(c.totals)
			}
		}
	}
	return sum
}

// print writes the tables of bench/failover.md and the Redis guide's table of losses in Markdown.
func (results failoverResults) print(w io.Writer) {
	if runs := results.of("groups"); len(runs) > 0 {
		events := slices.Concat(allEvents, []brokerEvent{remainingJobs})
		printEventTable(w, "consumer groups", groupLibraries, runs.eventRows(events, groupLibraries))
	}
	drystone, redis := results.of("drystone"), results.of("redis")
	rows := drystone.eventRows(allEvents, drystoneLibraries)
	noWait := results.of("drystone-no-wait")
	for _, row := range noWait.eventRows(allEvents, drystoneLibraries) {
		row[0] += " with `--resp-wait 0`"
		rows = append(rows, row)
	}
	printEventTable(w, "drystone", drystoneLibraries, rows)
	printEventTable(w, "Redis", listLibraries, redis.eventRows(allEvents, listLibraries))

	if len(drystone)+len(redis) > 0 {
		fmt.Fprintf(w, "\nFor the guide's table: %s jobs on drystone (runs: %d), %s on Redis (runs: %d).\n",
			formatCount(drystone.sum("", "").acknowledged), len(drystone),
			formatCount(redis.sum("", "").acknowledged), len(redis))
		own := drystoneLibraries[0].name
		fmt.Fprintf(w, "Of these, %s had %s.\n", own, formatCount(drystone.sum("", own).acknowledged))
		printLibraryTable(w, drystone, redis, "on Redis")
	}
	if len(noWait) > 0 {
		printLibraryTable(w, drystone, noWait, "with `--resp-wait 0`")
	}
	fmt.Fprintln(w)
	for _, r := range results {
		if !r.hadAllEvents {
			fmt.Fprintf(w, "INCOMPLETE: %s/%d did not finish its events.\n", r.system, r.run)
		}
		if !r.isDrained {
			fmt.Fprintf(w, "INCOMPLETE: %s/%d counts waiting jobs as lost.\n", r.system, r.run)
		}
	}
}

// eventRows returns a row for each event that has run.
func (results failoverResults) eventRows(events []brokerEvent, libraries []jobLibrary) [][]string {
	var rows [][]string
	for _, event := range events {
		all := results.sum(event.name, "")
		if all == (jobTotals{}) {
			continue
		}
		row := []string{event.name, formatCount(all.acknowledged)}
		for _, library := range libraries {
			row = append(row, results.sum(event.name, library.name).String())
		}
		var lost []string
		for run := range slices.Chunk(results, 1) {
			lost = append(lost, strconv.Itoa(run.sum(event.name, "").lost))
		}
		rows = append(rows, append(row, strings.Join(lost, ", "), formatCount(all.failed)))
	}
	return rows
}

func printEventTable(w io.Writer, title string, libraries []jobLibrary, rows [][]string) {
	header := []string{title, "jobs"}
	for _, library := range libraries {
		header = append(header, library.name)
	}
	printMarkdown(w, append(header, "lost in each run", "failed enqueues"), rows)
}

// printLibraryTable writes the sums of drystone and of another system, whose columns get the label.
// A library that has not run on a system gets a dash.
func printLibraryTable(w io.Writer, drystone, other failoverResults, label string) {
	var rows [][]string
	for _, library := range drystoneLibraries {
		row := []string{library.name, "–", "–", "–", "–"}
		for i, runs := range []failoverResults{drystone, other} {
			if sum := runs.sum("", library.name); sum != (jobTotals{}) {
				row[1+i] = formatCount(sum.lost)
				row[3+i] = formatCount(sum.ranTwice)
			}
		}
		rows = append(rows, row)
	}
	printMarkdown(w, []string{
		"library", "lost on drystone", "lost " + label, "ran twice on drystone", "ran twice " + label,
	}, rows)
}

func printMarkdown(w io.Writer, header []string, rows [][]string) {
	if len(rows) == 0 {
		return
	}
	fmt.Fprintf(w, "\n| %s |\n", strings.Join(header, " | "))
	fmt.Fprintf(w, "|---|%s\n", strings.Repeat("--:|", len(header)-1))
	for _, row := range rows {
		fmt.Fprintf(w, "| %s |\n", strings.Join(row, " | "))
	}
}

func formatCount(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", formatCount(n/1000), n%1000)
}

func TestTablesSumTheRuns(t *testing.T) {
	result := func(system string, run, lost int) *trialResult {
		return &trialResult{system, run, true, true, []trialCell{
			{"rolling restart", "BullMQ", jobTotals{335, lost, 10, 2, 3}},
			{"leader killed", "BullMQ", jobTotals{100, 1, 1, 0, 0}},
		}}
	}
	var out strings.Builder
	failoverResults{
		result("drystone", 3, 4), result("drystone", 1, 1), result("drystone", 2, 2),
		result("drystone-no-wait", 1, 50), result("redis", 1, 20), {system: "redis", run: 2},
	}.print(&out)
	for _, want := range []string{
		"| rolling restart | 1,005 | 0 / 0 / 0 | 0 / 0 / 0 | 7 / 30 / 6 |",
		"| 1, 2, 4 | 9 |\n",
		"| rolling restart with `--resp-wait 0` | 335 | 0 / 0 / 0 | 0 / 0 / 0 | 50 / 10 / 2 |",
		"| rolling restart | 335 | 20 / 10 / 2 |",
		"1,305 jobs on drystone (runs: 3)",
		"|---|--:|--:|--:|--:|\n| drystone's queue | – | – | – | – |\n",
		"| BullMQ | 10 | 21 | 33 | 11 |\n",
		"| BullMQ | 10 | 51 | 33 | 11 |\n",
		"INCOMPLETE: redis/2 did not finish",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the tables lack %q:%s", want, &out)
		}
	}
}
