package main

import (
	"strings"
	"testing"
)

func TestReportComparesTimesAndDigests(t *testing.T) {
	programs, rounds := []string{"old", "new"}, [][]result{
		{{Micros: 10}, {Micros: 4}}, {{Micros: 20}, {Micros: 18}}, {{Micros: 40}, {Micros: 20}},
	}
	var printed strings.Builder
	err := report(&printed, "log", programs, rounds)
	if err != nil || !strings.Contains(printed.String(), "CPU 0.50 (0.40 to 0.90)") {
		t.Errorf("%v: %s", err, &printed)
	}
	if rounds[2][1].Digest = "other"; report(&printed, "log", programs, rounds) == nil {
		t.Error("different digests are accepted")
	}
}
