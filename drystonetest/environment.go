package drystonetest

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/localzone"
	"github.com/drystone-store/drystone/internal/service/application"
)

// The copies of the state in a test share one process, whereas each node has its own clock, time
// zone and package variables. This file repeats the steps of a history with other ones.

// pastStep is a call, a timer run or an upgrade, with all that is needed to repeat it.
type pastStep struct {
	what   string
	at     statemachine.Context
	before []byte // a snapshot
	do     func(*application.Machine) []byte
	reply  []byte
	after  *application.Machine
}

// environment is the system clock and the time zone in which a step is repeated.
type environment struct {
	sinceYear2000 time.Duration
	zone          *time.Location // nil for the machine's zone
}

// farFuture sets the system clock beyond the deadlines of a history, and before the year 2262, in
// which the clock of package synctest overflows.
const farFuture = 250 * 365 * 24 * time.Hour

// otherZone is a zone that no machine has. At [Began], its day, hour and minute differ from UTC.
var otherZone = time.FixedZone("other", -(11*60+20)*60)

// swappingZone is held while time.Local is otherZone. Subtests may run concurrently without a call
// of Parallel, and could otherwise leave that zone in place.
var swappingZone sync.Mutex

// hasChosenUTC reports whether the program has set time.Local to UTC, and so has the same zone on
// every machine.
func hasChosenUTC() bool { return time.Local == time.UTC }

// repeat executes a step on a new copy of its state, and describes how the outcome differs from the
// first one. It returns "" if they are equal.
func (h *run) repeat(s pastStep, in environment) string {
	at := h.at
	h.at = s.at // s.do reads h.at
	defer func() { h.at = at }()
	other := h.restored(s.before)
	var reply []byte
	var panicked string
	if in.zone != nil {
		swappingZone.Lock()
		defer swappingZone.Unlock()
	}
	synctest.Test(h.t, func(*testing.T) {
		time.Sleep(in.sinceYear2000)
		if in.zone != nil {
			defer localzone.Swap(localzone.Swap(in.zone))
		}
		reply, panicked = h.guarded(other, s.do)
	})
	if panicked != "" {
		return "it panics on one node only: " + panicked
	}
	return difference(s.after, other, s.reply, reply)
}

// differsElsewhere repeats a step after all deadlines and in another time zone. It returns the
// difference and its cause, or "" if there is none.
func (h *run) differsElsewhere(s pastStep) string {
	elsewhere := environment{sinceYear2000: farFuture}
	if h.maySetZone {
		elsewhere.zone = otherZone
	}
	how := h.repeat(s, elsewhere)
	switch {
	case how == "":
		return ""
	case h.countDifferences(s, environment{}) > 0:
		return how + ". " + adviceOnRandomness
	case h.countDifferences(s, environment{sinceYear2000: farFuture}) > 0:
		return how + ". " + adviceOnClock
	case h.countDifferences(s, elsewhere) == tries:
		return how + ". " + adviceOnZone
	}
	return how + ". " + adviceOnRandomness
}

// countDifferences repeats a step `tries` times, and returns how often its outcome differs.
func (h *run) countDifferences(s pastStep, in environment) (count int) {
	for range tries {
		if h.repeat(s, in) != "" {
			count++
		}
	}
	return count
}

// repeatSteps repeats each step of the history on the state that it had, and returns a finding or
// "". It begins with the last step, so that package variables hold the data of later steps.
func (h *run) repeatSteps() string {
	for _, s := range slices.Backward(h.past) {
		how := h.repeat(s, environment{})
		if how == "" {
			continue
		}
		advice := "It probably uses data in a package variable, which no snapshot has: keep the data " +
			"in the state."
		if count := h.countDifferences(s, environment{}); count > 0 && count < tries {
			advice = adviceOnRandomness
		}
		return fmt.Sprintf("%s is not deterministic when it is repeated on the same state after later "+
			"calls: %s. %s", s.what, how, advice)
	}
	return ""
}

// findLocalTime returns a finding if the state has a time in the machine's zone, and otherwise "".
// Unlike a change of the zone, it also works in a parallel test.
func (h *run) findLocalTime() string {
	if hasChosenUTC() {
		return ""
	}
	if h.app.Freeze != nil {
		return "" // the application's own decoder may choose that zone, as package gob does
	}
	if field, found := h.now.FindLocalTime(); found {
		return fmt.Sprintf("an operation has stored a local time in the field %s. %s", field,
			adviceOnZone)
	}
	return ""
}
