package drystonetest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/service/application"
)

// tally is what became of the calls of all histories.
type tally struct {
	app      *application.App
	when     string                       // in words
	done     map[string]int               // by operation
	refusals map[string]map[string]string // by operation and error: a call that got it
	excused  map[string]bool              // operations that need not be done

	commands, queries [][]byte // for simulated clusters

	blocking map[string]bool // the commands and queries of operations that wait until they are ready
}

// refusalsMost is how many different errors of an operation people are shown.
const refusalsMost = 4

func newTally(app *application.App) *tally {
	return &tally{
		app: app, done: map[string]int{}, refusals: map[string]map[string]string{},
		excused: map[string]bool{}, when: fmt.Sprint("at version ", app.Version()),
		blocking: map[string]bool{},
	}
}

// refuse notes why a call of an operation was not done.
func (t *tally) refuse(operation, call, why string) {
	if t.refusals[operation] == nil {
		t.refusals[operation] = map[string]string{}
	}
	if all := t.refusals[operation]; len(all) < refusalsMost && all[why] == "" {
		all[why] = call
	}
}

// rare returns the writes that were done less than half as often as another.
func (t *tally) rare() (writes []*application.Operation) {
	most := 0
	for _, count := range t.done {
		most = max(most, count)
	}
	for i, o := range t.app.Operations {
		if !o.Read && 2*t.done[o.Name] < most {
			writes = append(writes, t.app.Operations[i])
		}
	}
	return writes
}

// undone has a finding for each write that was never done.
func (t *tally) undone() (findings []string) {
	for _, o := range t.app.Operations {
		if o.Read || t.excused[o.Name] || t.done[o.Name] > 0 {
			continue
		}
		text := o.Name + " never succeeded, so it is untested. Every call was refused or blocked:"
		for _, why := range slices.Sorted(maps.Keys(t.refusals[o.Name])) {
			text += fmt.Sprintf("\n\t%s: %s", t.refusals[o.Name][why], why)
		}
		findings = append(findings, text+"\nSupply valid inputs for it, or for the operations that "+
			"must precede it, with drystonetest.Inputs, or with InputsFrom if they depend on the state. "+
			"If it is meant to refuse every call, pass nil to Inputs.")
	}
	return findings
}

// String says how often each write was done.
func (t *tally) String() string {
	var all []string
	for _, o := range t.app.Operations {
		if !o.Read {
			all = append(all, fmt.Sprint(o.Name, " ", t.done[o.Name]))
		}
	}
	return fmt.Sprintf("successful writes %s: %s", t.when, strings.Join(all, ", "))
}
