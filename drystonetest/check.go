package drystonetest

import (
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone"
)

// Check calls the operations of an application in many random orders, on several copies of its
// state: one that has always run, and others that were saved and restored, at another time of day.
// All must come to the same state and results. Operations that refuse must change nothing, reads
// too, and what a snapshot holds must stay as it was. After each change the invariants hold. Then
// whole clusters run the application in simulated time, while nodes crash, networks part and disks
// fail. The state has had all upgrades, as in a new cluster; Upgrade tests the time before.
//
// The test fails at the first difference, which names the operation and the field. It fails, too,
// if a write refuses whatever it is called with: then nobody has seen what it does. Inputs gives it
// better ones. `go test -v` shows how often each write was done.
//
// Each run tries the same 60 histories. DRYSTONETEST_HISTORIES=1000 in the environment tries more.
func Check[S any](t *testing.T, app *drystone.App[S], invariants ...func(*S) error) {
	t.Helper()
	all := underTest(app)
	seen := newTally(all)
	histories(t, []*tally{seen}, func(r *rand.Rand) {
		t.Helper()
		h := newRun(t, all, r, seen)
		h.holds = allHold(invariants)
		h.upgrade()
		h.steps(r.IntN(stepsMost))
		h.fallDueTogether()
	})
	simulate(t, all, seen)
}

const (
	historiesUsual = 60
	historiesMore  = 180 // at most, while a write was never done
	stepsMost      = 100 // of each
)

// histories runs many of them, and fails the test if a write was done in none.
func histories(t *testing.T, tallies []*tally, one func(*rand.Rand)) {
	t.Helper()
	const variable = "DRYSTONETEST_HISTORIES"
	count := historiesUsual
	if text := strings.TrimSpace(os.Getenv(variable)); text != "" {
		if count, _ = strconv.Atoi(text); count < 1 {
			t.Fatalf("%s=%s in the environment: a whole number from 1 on is needed", variable, text)
		}
	}
	undone := func() (findings []string) {
		for _, seen := range tallies {
			findings = append(findings, seen.undone()...)
		}
		return findings
	}
	for n := 0; n < count || n < historiesMore && len(undone()) > 0; n++ {
		one(rand.New(rand.NewPCG(uint64(n), 0)))
	}
	for _, seen := range tallies {
		t.Log(seen)
	}
	for _, finding := range undone() {
		t.Error(finding)
	}
}

// allHold makes one invariant of several.
func allHold[S any](invariants []func(*S) error) func(state any) error {
	return func(state any) error {
		for _, invariant := range invariants {
			if err := invariant(state.(*S)); err != nil {
				return err
			}
		}
		return nil
	}
}
