package tidy

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// TestReadmeCountsLostJobs compares the README's losses in failovers with the tables of their page.
func TestReadmeCountsLostJobs(t *testing.T) {
	var onDrystone, onRedis, inOwnQueue int
	var toKilledLeader []int // on drystone, and then on Redis
	for _, line := range readLines(t, filepath.Join(root, "docs/internals/failover.md")) {
		cells := strings.Split(strings.Trim(line, "| "), " | ")
		switch {
		case len(cells) == 5: // a library: lost on drystone and on Redis, and run twice on each
			onDrystone += leadingNumber(cells[1])
			onRedis += leadingNumber(cells[2])
			if cells[0] == "drystone's queue" {
				inOwnQueue = leadingNumber(cells[1])
			}
		case cells[0] == "leader killed" && len(cells) > 5:
			var lost int
			for _, library := range cells[2 : len(cells)-2] {
				lost += leadingNumber(library)
			}
			toKilledLeader = append(toKilledLeader, lost)
		}
	}
	if inOwnQueue != 0 || len(toKilledLeader) != 2 || toKilledLeader[1] != 0 {
		t.Fatalf("the README's sentences no longer hold: drystone's queue lost %d jobs, and killed "+
			"leaders cost %v", inOwnQueue, toKilledLeader)
	}
	page := strings.Join(readLines(t, filepath.Join(root, "docs/internals/failover.md")), " ")
	ownJobs := regexp.MustCompile(`its own queue had ([\d,]+)\.`).FindStringSubmatch(page)
	if ownJobs == nil {
		t.Fatal("failover.md lacks the number of jobs in drystone's own queue")
	}
	want := fmt.Sprintf("lost none of %s jobs. Redis job libraries lost %d on drystone, %d of them "+
		"to a killed leader, and %d on Redis", ownJobs[1], onDrystone, toKilledLeader[0], onRedis)
	if !strings.Contains(strings.Join(readLines(t, filepath.Join(root, "README.md")), " "), want) {
		t.Errorf("README.md lacks %q", want)
	}
}

// leadingNumber returns the number with which a cell begins, or 0.
func leadingNumber(cell string) int {
	first, _, _ := strings.Cut(cell, " ")
	number, _ := strconv.Atoi(strings.ReplaceAll(first, ",", ""))
	return number
}
