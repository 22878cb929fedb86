package redisclients

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// The README's table has the sums of the figures that failover.md records for each library.
func TestTableOfReadme(t *testing.T) {
	readme := readTable(t, "README.md", "library")[1:]
	if len(readme) != len(drystoneLibraries) {
		t.Fatalf("the README has %d libraries, want %d", len(readme), len(drystoneLibraries))
	}
	for i, library := range drystoneLibraries {
		lost, ranTwice := sumColumn(t, "drystone", library.name)
		lostOnRedis, ranTwiceOnRedis := sumColumn(t, "Redis", library.name)
		want := []string{library.name, lost, lostOnRedis, ranTwice, ranTwiceOnRedis}
		if !slices.Equal(readme[i], want) {
			t.Errorf("the README has %q, want %q", readme[i], want)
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
