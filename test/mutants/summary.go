package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// expectedSurvivors are the mutants in code that the simulator does not run; README.md gives the
// reason for each. The simulator must kill every other mutant.
var expectedSurvivors = []string{"E6", "H13", "L25", "R8", "R9"}

// maxSurvivorSeeds limits the seeds of an expected survivor, which would always use all of them.
const maxSurvivorSeeds = 200

func (m *mutant) isExpectedSurvivor() bool { return slices.Contains(expectedSurvivors, m.id) }

// forMutant returns the limits that apply to m.
func (l limits) forMutant(m *mutant) limits {
	if m.isExpectedSurvivor() {
		l.seeds = min(l.seeds, maxSurvivorSeeds)
	}
	return l
}

// summary is the result of a hunt.
type summary struct {
	limits   limits
	of       int
	killed   int
	median   int      // of the medians of all mutants
	expected []string // survivors that expectedSurvivors lists
	missed   []string // all other survivors
	took     time.Duration
	jobs     int
}

func summarize(mutants []*mutant, outcomes []outcome, l limits) *summary {
	s := &summary{limits: l, of: len(mutants)}
	var medians []int
	for i, m := range mutants {
		o := &outcomes[i]
		medians = append(medians, o.median())
		switch {
		case o.killed():
			s.killed++
		case m.isExpectedSurvivor():
			s.expected = append(s.expected, m.id)
		default:
			s.missed = append(s.missed, m.id)
		}
	}
	slices.Sort(medians)
	s.median = medians[(len(medians)-1)/2]
	return s
}

// text returns the last lines of the output, one sentence on each.
func (s *summary) text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "killed %d of %d in %v, %d at a time", s.killed, s.of,
		s.took.Round(time.Second), s.jobs)
	if s.median != survived {
		fmt.Fprintf(&b, "; the median is %d seeds", s.median)
	}
	fmt.Fprintf(&b, ". Limits for each mutant: %d runs, %d seeds, %v.\n", s.limits.runs,
		s.limits.seeds,
		s.limits.within)
	if len(s.expected) > 0 {
		fmt.Fprintf(&b, "survived as expected: %s.\n", strings.Join(s.expected, ", "))
	}
	if len(s.missed) > 0 {
		fmt.Fprintf(&b, "survived UNEXPECTEDLY: %s.\n", strings.Join(s.missed, ", "))
	}
	return b.String()
}

// verdict returns an error if a mutant has survived that expectedSurvivors does not list.
func (s *summary) verdict() error {
	if len(s.missed) > 0 {
		return fmt.Errorf("the simulator did not kill %s; add the missing fault, property or scenario",
			strings.Join(s.missed, ", "))
	}
	return nil
}
