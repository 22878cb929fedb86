package redisclients

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// The first table of failover.md has the sums of the figures that it records for each event.
func TestTableOfLibraries(t *testing.T) {
	sums := readTable(t, "docs/internals/failover.md", "library")[1:]
	if len(sums) != len(drystoneLibraries) {
		t.Fatalf("the table has %d libraries, want %d", len(sums), len(drystoneLibraries))
	}
	for i, library := range drystoneLibraries {
		lost, ranTwice := sumColumn(t, "drystone", library.name)
		lostOnRedis, ranTwiceOnRedis := sumColumn(t, "Redis", library.name)
		want := []string{library.name, lost, lostOnRedis, ranTwice, ranTwiceOnRedis}
		if !slices.Equal(sums[i], want) {
			t.Errorf("the table has %q, want %q", sums[i], want)
		}
	}
}

// sumColumn adds up a library's column in failover.md. It returns dashes if there is none.
func sumColumn(t *testing.T, system, library string) (lost, ranTwice string) {
	rows := readTable(t, "docs/internals/failover.md", system)
	column := slices.Index(rows[0], library)
	if column < 0 {
		return "–", "–"
	}
	var sum jobTotals
	for _, row := range rows[1:] {
		if !strings.Contains(row[0], "--resp-wait") {
			var c jobTotals
			must(fmt.Sscanf(row[column], "%d / %d / %d", &c.lost, &c.ranTwice, &c.exits))
			sum.add(c)
		}
	}
	return formatCount(sum.lost), formatCount(sum.ranTwice)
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
