package redisclients

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// leaseSplit sums the libraries that hold a lease apart from those that pop without one.
type leaseSplit struct{ leased, popped jobTotals }

func (s *leaseSplit) add(library jobLibrary, more jobTotals) {
	sum := &s.popped
	if library.hasLeases {
		sum = &s.leased
	}
	sum.add(more)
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
