package tidy

import (
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestReadmeCountsLostJobs compares the README's losses in failovers with the table of their page.
func TestReadmeCountsLostJobs(t *testing.T) {
	const failover = "docs/internals/failover.md"
	ownRow := tableRows(t, failover, "| library | lost on drystone |")[2]
	if !strings.HasPrefix(ownRow, "| drystone's queue | 0 |") {
		t.Fatalf("the README says that drystone's queue lost no job, but its row is %s", ownRow)
	}
	page := strings.Join(readLines(t, filepath.Join(root, failover)), " ")
	ownJobs := regexp.MustCompile(`its own queue had ([\d,]+)\.`).FindStringSubmatch(page)
	if ownJobs == nil {
		t.Fatal("failover.md lacks the number of jobs in drystone's own queue")
	}
	want := fmt.Sprintf("own queue lost none of %s jobs.", ownJobs[1])
	if !strings.Contains(strings.Join(readLines(t, filepath.Join(root, "README.md")), " "), want) {
		t.Errorf("README.md lacks %q", want)
	}
}

// TestPartsHaveTheirSizes compares the table that opens ARCHITECTURE.md with the tree. Every Go
// file must belong to a part, and a size may be off by a tenth, so that few changes touch it.
func TestPartsHaveTheirSizes(t *testing.T) {
	needClone(t)
	const partColumn, foldersColumn, linesColumn = 0, 3, 4
	partOf := map[string]string{} // by folder
	stated := map[string]int{}    // lines, by part
	for _, row := range tableRows(t, "ARCHITECTURE.md", "| part |")[2:] {
		cells := strings.Split(strings.TrimPrefix(row, "| "), " | ")
		part := cells[partColumn]
		if strings.HasPrefix(part, "**") {
			continue // a heading within the table
		}
		stated[part] = leadingNumber(cells[linesColumn])
		folders := strings.Replace(cells[foldersColumn], "the root", "`.`", 1)
		for _, span := range codeSpan.FindAllString(folders, -1) {
			partOf[strings.Trim(span, "`")] = part
		}
	}
	counted := map[string]int{}
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		folder := path.Dir(filepath.ToSlash(s.path))
		for partOf[folder] == "" && strings.Contains(folder, "/") {
			folder = path.Dir(folder)
		}
		if partOf[folder] == "" {
			t.Fatalf("%s belongs to no part of ARCHITECTURE.md", s.path)
		}
		counted[partOf[folder]] += len(s.lines)
	}
	for _, part := range slices.Sorted(maps.Keys(stated)) {
		lines := counted[part]
		t.Logf("%s: %d lines", part, lines)
		if max(stated[part]-lines, lines-stated[part]) > lines/10 {
			t.Errorf("ARCHITECTURE.md gives %q %d lines, but it has %d", part, stated[part], lines)
		}
	}
}

// leadingNumber returns the number with which a cell begins, or 0.
func leadingNumber(cell string) int {
	first, _, _ := strings.Cut(cell, " ")
	number, _ := strconv.Atoi(strings.ReplaceAll(first, ",", ""))
	return number
}
