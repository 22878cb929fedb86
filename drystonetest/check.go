package drystonetest

import (
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/proof/localzone"
)

// Check tests that an application is deterministic. It runs random sequences of calls, called
// histories, on several copies of the state: one that is never restarted, and others that are
// restored from snapshots and see a different system clock. It checks that
//
//   - all copies reach the same state and return the same results;
//   - reads, and writes that return an error, do not change the state;
//   - later writes do not change an earlier snapshot;
//   - a call has the same effect when it is repeated later on the same state, which it has not if
//     it uses a package variable;
//   - the state has no time in the machine's time zone;
//   - each invariant returns nil after every change.
//
// It then runs the application in simulated clusters, with crashes, network partitions and disk
// failures. As in a new cluster, all upgrades have run; [Upgrade] tests the time before them.
//
// Unless the test is parallel, Check also sets time.Local to another zone while one of the copies
// executes a call. It checks no zone if time.Local is time.UTC, so set that in the program, and not
// only in its tests. If only [drystone.App.Snapshot] can save the state, Check compares the states
// that its snapshots restore.
//
// The test fails at the first violation, with the operation and the field. It also fails if a write
// never succeeds, because that write is then untested: give it valid inputs with [Inputs].
// `go test -v` shows how often each write succeeded, and names a plain Go map or slice that grows.
//
// Every run uses the same 60 histories, or up to 180 while a write has not succeeded. To run more,
// set an environment variable such as DRYSTONETEST_HISTORIES=1000.
func Check[S any](t *testing.T, app *drystone.App[S], invariants ...func(*S) error) {
	t.Helper()
	all := underTest(app)
	seen := newTally(all)
	var largest struct {
		path     string
		elements int
	}
	maySetZone := !localzone.IsParallel(t) && !hasChosenUTC()
	histories(t, []*tally{seen}, func(r *rand.Rand) {
		t.Helper()
		h := newRun(t, all, r, seen)
		h.holds = allHold(invariants)
		h.maySetZone = maySetZone
		h.upgrade()
		h.steps(r.IntN(stepsMost))
		if path, elements := h.now.LargestPlain(); elements > largest.elements {
			largest.path, largest.elements = path, elements
		}
		h.fallDueTogether()
		h.report(h.findLocalTime())
		h.report(h.repeatSteps())
	})
	if largest.elements >= growingElements && all.Freeze == nil {
		t.Logf("%s has grown to %d elements in a plain Go map or slice. If it can reach many "+
			"thousands, keep it in a drystone.Map: a node holds a second copy of it, and writes wait "+
			"while it is copied", largest.path, largest.elements)
	}
	simulate(t, all, seen)
}

const (
	historiesUsual = 60
	historiesMore  = 180 // at most, while a write was never done
	stepsMost      = 100 // of each

	growingElements = 10 // a collection that gets so many in one history may grow without bound
)

// histories runs many of them, and fails the test if a write was done in none.
func histories(t *testing.T, tallies []*tally, one func(*rand.Rand)) {
	t.Helper()
	const variable = "DRYSTONETEST_HISTORIES"
	count := historiesUsual
	if text := strings.TrimSpace(os.Getenv(variable)); text != "" {
		if count, _ = strconv.Atoi(text); count < 1 {
			t.Fatalf("%s=%s in the environment: expected a positive integer", variable, text)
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
