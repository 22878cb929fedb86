package redisclients

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// The guide's table of losses has the sums of the figures that bench/failover.md records for each
// event.
func TestTableOfLibraries(t *testing.T) {
	sums := readTable(t, redisGuide, "library | lost")[1:]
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

// sumColumn adds up a library's column in bench/failover.md. It returns dashes if there is none.
func sumColumn(t *testing.T, system, library string) (lost, ranTwice string) {
	rows := readTable(t, "bench/failover.md", system)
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

// readTable returns the header and rows of the first Markdown table that begins with a prefix.
func readTable(t *testing.T, page, prefix string) (rows [][]string) {
	_, table, found := strings.Cut(string(must(os.ReadFile("../../"+page))), "\n\n| "+prefix)
	if !found {
		t.Fatalf("%s has no table that begins with %q", page, prefix)
	}
	table, _, _ = strings.Cut(prefix+table, "\n\n")
	for line := range strings.Lines(table) {
		if !strings.HasPrefix(line, "|-") {
			rows = append(rows, strings.Split(strings.Trim(line, "| \n"), " | "))
		}
	}
	return rows
}
