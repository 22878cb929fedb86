package application

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/service/exact"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var (
	firstEvolution = flag.Uint64("evolution.seed", 0, "the first seed of TestEvolution")
	evolutions     = flag.Int("evolution.seeds", 0, "how many seeds TestEvolution runs")
)

// verdict is a cell of the guide's table of changes.
type verdict string

const (
	allowed     verdict = "yes"
	withVersion verdict = "with a version"
	forbidden   verdict = "no"
)

// rule is a row of that table.
type rule struct{ input, state verdict }

// readRules returns the rows of the guide's table, by their keys in edits.
func readRules(t *testing.T) map[string]rule {
	guide, err := os.ReadFile("../../../docs/guides/service-upgrades.md")
	if err != nil {
		t.Fatal(err)
	}
	const heading = "| change | in an input | in the state |\n|---|---|---|\n"
	_, table, _ := strings.Cut(string(guide), heading)
	table, _, _ = strings.Cut(table, "\n\n")
	rules := map[string]rule{}
	for line := range strings.SplitSeq(table, "\n") {
		cells := strings.Split(strings.Trim(line, "| "), " | ")
		before := len(rules)
		for name := range edits {
			if strings.HasPrefix(line, "| "+name) {
				rules[name] = rule{verdict(cells[1]), verdict(cells[2])}
			}
		}
		if len(rules) != before+1 {
			t.Fatalf("this row of the guide needs exactly one edit: %s", line)
		}
	}
	if len(rules) != len(edits) {
		t.Fatalf("the guide has %d rows for %d edits", len(rules), len(edits))
	}
	return rules
}

// A release edits a random type, which is both its state and the input of its write. After an edit
// that the guide allows, all stored values decode equal. After any other edit, each value decodes
// equal or stops the node. The gate admits exactly those new values that an old node can decode.
func TestEvolution(t *testing.T) {
	rules, names := readRules(t), slices.Sorted(maps.Keys(edits))
	count := *evolutions
	if count == 0 {
		count = slow.Rounds(20, 100) * len(names)
	}
	stops := map[string]int{}
	for n := range uint64(count) {
		seed := *firstEvolution + n
		name := names[seed%uint64(len(names))]
		e := drawEvolution(t, seed, name)
		e.rule, e.stops = rules[name], stops
		e.checkReplay()
		e.checkGate(false)
		e.checkGate(true)
		e.checkSnapshots()
		e.checkReport()
	}
	if *evolutions > 0 && *evolutions < 20*len(names) {
		return
	}
	for name, rule := range rules { // the guide must not forbid what is harmless
		if rule.input == forbidden && stops["input: "+name] == 0 ||
			rule.state == forbidden && stops["state: "+name] == 0 {
			t.Errorf("the guide forbids to %s, but no node has stopped", name)
		}
	}
}

// evolution is the test of one seed.
type evolution struct {
	*revision
	t             *testing.T
	seed          uint64
	name          string
	rule          rule
	before, after *App
	executed      any            // the input of the last write that a release has executed
	stops         map[string]int // how often an edit has stopped a node
	hashDiffers   bool
}

const valuesPerCheck = 6

func drawEvolution(t *testing.T, seed uint64, name string) *evolution {
	e := &evolution{t: t, seed: seed, name: name}
	random := rand.New(rand.NewPCG(seed, 0))
	for isEdited := false; !isEdited; {
		e.revision = &revision{drafter: &drafter{Rand: random, shares: random.IntN(2) == 0}}
		if random.IntN(8) == 0 {
			e.root = e.drawType(3)
		} else {
			e.root = e.drawStruct(4)
		}
		isEdited = edits[name](e.revision)
	}
	e.before = e.newRelease(e.old)
	e.after = e.newRelease(e.new)
	return e
}

func (e *evolution) newRelease(t reflect.Type) *App {
	app := New[none]("evolving")
	app.newState = func() any { return reflect.New(t).Interface() }
	app.stateType, app.stateErr = exact.Of(t)
	o, err := newOperation("store", false, t, typeOf[bool]())
	if err != nil {
		e.fail("%v", err)
	}
	o.Do = func(_ any, _ Context, in any) (any, *operation.Refusal) {
		e.executed = in
		return true, nil
	}
	app.Operations = []*Operation{o}
	return app
}

func (e *evolution) fail(format string, args ...any) {
	e.t.Helper()
	e.t.Fatalf("-evolution.seed %d -evolution.seeds 1 (%s): %s\nold type: %v\nnew type: %v",
		e.seed, strings.TrimSuffix(e.name, " |"), fmt.Sprintf(format, args...), e.old, e.new)
}

func (e *evolution) drawInput(t reflect.Type) any {
	shares := e.shares
	e.shares = e.sharesInputs
	defer func() { e.shares = shares }()
	return e.drawValue(t)
}

// execute applies a write of one release in another, as a node does. It returns the error with
// which that node stops, and fails the test if the node skips the write or changes its input.
func (e *evolution) execute(writer, reader *App, in any) error {
	e.t.Helper()
	m, command := reader.NewMachine(), writer.Operations[0].Encode(in)
	if !m.Understands(command) {
		return m.Lacks(command)
	}
	e.executed = nil
	reply := m.Apply(&statemachine.Context{Op: 1, Members: []uint64{1}}, command).Reply
	if e.executed == nil {
		e.fail("the node has skipped a write: %s\n%s", reply, content(in))
	}
	if got, want := content(e.executed), content(in); got != want {
		e.fail("an input has changed in silence from\n%s\nto\n%s", want, got)
	}
	return nil
}

// checkStop checks the error with which a node stops, and counts it.
func (e *evolution) checkStop(place string, v verdict, err error) {
	e.t.Helper()
	if v != forbidden {
		e.fail("the guide allows the edit for the %s, but the node stops: %v", place, err)
	}
	hasFields := e.old.Kind() == reflect.Struct && e.new.Kind() == reflect.Struct &&
		e.old.Name() == ""
	cause, _, _ := strings.Cut(err.Error(), "If this release")
	if hasFields && !strings.Contains(cause, "field") {
		e.fail("the error names no field: %v", err)
	}
	e.stops[place+": "+e.name]++
}

func (e *evolution) checkReplay() {
	for range valuesPerCheck {
		if err := e.execute(e.before, e.after, e.drawInput(e.old)); err != nil {
			e.checkStop("input", e.rule.input, err)
			if !strings.HasPrefix(err.Error(), "store: ") {
				e.fail("the error names no operation: %v", err)
			}
		}
	}
}

// checkGate sends writes to the only upgraded node of three, or to a cluster that is upgraded as a
// whole and may still be rolled back.
func (e *evolution) checkGate(isHeld bool) {
	m := e.after.NewMachine()
	ctx := &statemachine.Context{Members: []uint64{1, 2, 3}}
	commands := [][]byte{e.before.Announcement(1), e.before.Announcement(2), e.before.Announcement(3)}
	if isHeld {
		commands = append(commands, []byte{kindHold, 1}, e.after.Announcement(2), e.after.Announcement(3))
	}
	for _, command := range append(commands, e.after.Announcement(1)) {
		ctx.Op++
		m.Apply(ctx, command)
	}
	o := e.after.Operations[0]
	admit := m.instance.admitFunc(o)
	ask := func(query []byte) []byte { return m.Query(ctx, query).Reply }
	for range valuesPerCheck {
		in := e.drawInput(e.new)
		refused, err := admit(o.Encode(in), ask), e.execute(e.after, e.before, in)
		if refused == nil && err != nil {
			e.fail("the gate admits a write at which an old node stops: %v\n%s", err, content(in))
		}
		if refused != nil && err == nil {
			e.fail("the gate refuses a write that an old node can execute\n%s", content(in))
		}
	}
}

// restore restores the snapshot of a machine in another release.
func (e *evolution) restore(from *Machine, reader *App) (*Machine, error) {
	var saved bytes.Buffer
	if _, err := from.Snapshot().WriteTo(&saved); err != nil {
		e.fail("the state cannot be saved: %v", err)
	}
	m := reader.NewMachine()
	if err := m.Restore(&saved); err != nil {
		return nil, err
	}
	if got, want := content(m.state), content(from.state); got != want {
		e.fail("the state has changed in silence from\n%s\nto\n%s", want, got)
	}
	return m, nil
}

func (e *evolution) checkSnapshots() {
	for range valuesPerCheck {
		old := e.before.NewMachine()
		old.state = e.drawValue(e.old)
		old.Exact = e.IntN(4) > 0
		upgraded, err := e.restore(old, e.after)
		if err != nil {
			e.checkStop("state", e.rule.state, err)
			if !strings.Contains(err.Error(), api.ErrNeedsUpgrade.Error()) {
				e.fail("the node does not stop for its release: %v", err)
			}
			continue
		}
		e.hashDiffers = e.hashDiffers || old.ContentHash() != upgraded.ContentHash()
		if _, err := e.restore(upgraded, e.before); err != nil && e.rule.state != forbidden {
			e.fail("an old node cannot install the snapshot of a new one: %v", err)
		}
	}
	if e.hashDiffers && e.rule.state == allowed {
		e.fail("equal states have different hashes, so the new node stops as diverged")
	}
}

// checkReport checks the findings that drystonetest.Upgrade logs.
func (e *evolution) checkReport() {
	findings := strings.Join(e.after.TypeChanges(e.before), "\n")
	ofInput := strings.Contains(findings, "in the input of store")
	ofState := strings.Contains(findings, "in the state")
	switch {
	case e.rule.input == allowed && ofInput, e.rule.state == allowed && ofState:
		e.fail("an allowed edit is reported: %s", findings)
	case e.rule.input == forbidden && !ofInput && !e.sharesInputs,
		(e.rule.state == forbidden || e.hashDiffers) && !ofState:
		e.fail("the edit is not reported: %q", findings)
	}
}
