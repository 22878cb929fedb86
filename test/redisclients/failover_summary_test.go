package redisclients

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/tabwriter"
)

// jobTotals is a cell of the README's table of failovers: a sum over libraries and runs.
type jobTotals struct{ acknowledged, lost, ranTwice, exits int }

func (s jobTotals) String() string {
	return fmt.Sprintf("%d / %d / %d", s.lost, s.ranTwice, s.exits)
}

// leaseSplit sums the libraries that hold a lease apart from those that pop without one.
type leaseSplit struct{ leased, popped jobTotals }

func (s *leaseSplit) add(library jobLibrary, more jobTotals) {
	sum := &s.popped
	if library.hasLeases {
		sum = &s.leased
	}
	sum.acknowledged += more.acknowledged
	sum.lost += more.lost
	sum.ranTwice += more.ranTwice
	sum.exits += more.exits
}

// printLeaseSummary prints the sums of the README's columns for each system and event that has run.
func printLeaseSummary(w io.Writer, finished [][3]*jobTrial) {
	fmt.Fprintln(w, "\nlost / ran twice / workers exited, summed over the runs:")
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "system\tevent\twith a lease\tof jobs\twithout a lease\tof jobs")
	for i, runs := range finished {
		for j, event := range fullSystems[i].events {
			if s := sumEvent(runs[:], j); s != (leaseSplit{}) {
				fmt.Fprintf(table, "%s\t%s\t%v\t%d\t%v\t%d\n", fullSystems[i].name, event.name,
					s.leased, s.leased.acknowledged, s.popped, s.popped.acknowledged)
			}
		}
	}
	table.Flush()
}

func sumEvent(runs []*jobTrial, event int) (s leaseSplit) {
	for _, r := range runs {
		if r == nil {
			continue
		}
		for _, q := range r.queues {
			c := q.count(event)
			s.add(q.jobLibrary, jobTotals{c.acknowledged, len(c.lost), c.ranTwice, c.exits})
		}
	}
	return s
}

func TestLeaseSummary(t *testing.T) {
	r := &jobTrial{}
	for _, library := range listLibraries { // each loses a job and a worker in the last event
		q := &jobQueue{jobLibrary: library}
		for range allEvents {
			q.beginEvent()
		}
		q.record("acknowledged", q.newJob())
		q.recordExit(true)
		r.queues = append(r.queues, q)
	}
	var out strings.Builder
	printLeaseSummary(&out, [][3]*jobTrial{{r, nil, r}, {}})
	want := "of jobs drystone " + allEvents[len(allEvents)-1].name + " 4 / 0 / 4 4 8 / 0 / 8 8"
	if !strings.HasSuffix(strings.Join(strings.Fields(out.String()), " "), want) {
		t.Errorf("the summary does not end with %q:%s", want, &out)
	}
}

// The README's table has the sums of the figures that failover.md records for each library.
func TestLeaseSummaryOfReadme(t *testing.T) {
	readme := readTable(t, "README.md", "system")[1:]
	for i, system := range []string{"drystone", "Redis"} {
		rows := slices.DeleteFunc(readTable(t, "docs/internals/failover.md", system),
			func(row []string) bool { return strings.Contains(row[0], "--resp-wait") })
		var s leaseSplit
		jobs := 0
		for _, row := range rows[1:] {
			jobs += must(strconv.Atoi(strings.ReplaceAll(row[1], ",", "")))
			for _, library := range listLibraries {
				var c jobTotals
				cell := row[slices.Index(rows[0], library.name)]
				must(fmt.Sscanf(cell, "%d / %d / %d", &c.lost, &c.ranTwice, &c.exits))
				s.add(library, c)
			}
		}
		allJobs := fmt.Sprintf("%d,%03d", jobs/1000, jobs%1000)
		want := []string{system, allJobs, s.leased.String(), s.popped.String()}
		if !slices.Equal(readme[i], want) {
			t.Errorf("the README has %q, want %q", readme[i], want)
		}
	}
}

// readTable returns the header and rows of the first Markdown table that begins with a word.
func readTable(t *testing.T, page, word string) (rows [][]string) {
	_, table, found := strings.Cut(string(must(os.ReadFile("../../"+page))), "\n\n| "+word)
	if !found {
		t.Fatalf("%s has no table that begins with %q", page, word)
	}
	table, _, _ = strings.Cut(word+table, "\n\n")
	for line := range strings.Lines(table) {
		if !strings.HasPrefix(line, "|-") {
			rows = append(rows, strings.Split(strings.Trim(line, "| \n"), " | "))
		}
	}
	return rows
}
