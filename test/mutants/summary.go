package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// required are the mutants that the simulator must kill in any case. By these bugs, systems in
// production have lost acknowledged writes, executed them twice, or left them out of a read.
var required = []string{"A1", "B1", "B2", "B3", "C1", "D2", "E1", "F3", "G1"}

// killedShare is the share of all mutants that it must kill, in percent.
const killedShare = 95

// summary is the result of a hunt.
type summary struct {
	limits   limits
	of       int
	killed   int
	median   int      // of the medians of all mutants
	required []string // those of required that were tried
	missed   []string // those of required that survived
	survived []string // all that survived
	took     time.Duration
	jobs     int
}

func summarize(mutants []*mutant, outcomes []outcome, l limits) *summary {
	s := &summary{limits: l, of: len(mutants)}
	var medians []int
	for i, m := range mutants {
		o := &outcomes[i]
		medians = append(medians, o.median())
		must := slices.Contains(required, m.id)
		if must {
			s.required = append(s.required, m.id)
		}
		switch {
		case o.killed():
			s.killed++
		case must:
			s.missed = append(s.missed, m.id)
			fallthrough
		default:
			s.survived = append(s.survived, m.id)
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
	if len(s.survived) > 0 {
		fmt.Fprintf(&b, "not killed: %s.\n", strings.Join(s.survived, ", "))
	}
	switch {
	case len(s.missed) > 0:
		fmt.Fprintf(&b, "required: NOT %s of %s.\n", strings.Join(s.missed, ", "),
			strings.Join(s.required, ", "))
	case len(s.required) > 0:
		fmt.Fprintf(&b, "required: all of %s.\n", strings.Join(s.required, ", "))
	}
	return b.String()
}

// verdict returns an error if more mutants survived than may.
func (s *summary) verdict() error {
	if len(s.missed) > 0 {
		return fmt.Errorf("the simulator must kill %s", strings.Join(s.missed, ", "))
	}
	if 100*s.killed < killedShare*s.of {
		return fmt.Errorf("the simulator must kill %d%% of all mutants", killedShare)
	}
	return nil
}
