package sim

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/scenario"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestScenarios plays every scenario of the library from several seeds.
func TestScenarios(t *testing.T) {
	seeds := uint64(8)
	if testing.Short() || slow.RaceEnabled {
		seeds = 2
	}
	for _, name := range scenario.Names() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range seeds {
				r := Run(Options{Seed: seed + 1, Scenario: name}.onStore())
				if !r.OK() {
					t.Errorf("%s: %s\nreplay: %s", r.Property, r.Detail, r.Replay())
				}
			}
		})
	}
}

func play(t *testing.T, text string) *world {
	t.Helper()
	s, err := scenario.Parse("test", "# A test.\n"+text, forms(settings), forms(allSteps()))
	if err != nil {
		t.Fatal(err)
	}
	return newStoryWorld(Options{Seed: 3, Scenario: s.Name}.onStore(), s)
}

// TestScenarioFails: what a scenario expects and is not so breaks its property.
func TestScenarioFails(t *testing.T) {
	for steps, why := range map[string]string{
		"expect no leader":                         `line 2, "expect no leader": the condition does not hold`,
		"kill leader\nkill n1,n2,n3":               "is already down",
		"start n1":                                 "is up; kill it first",
		"wipe n1":                                  "is up; kill it first",
		"isolate leader\nexpect calm for 5s":       "the condition does not hold",
		"push a via leader as p\nexpect p applied": "(`wait` waits until it does); p is unanswered; ",
		"push a via n1 keyed as p\nagain p via n2": "p has no response yet",
		"wait reached torn within 20ms":            "the condition does not hold",
		"wait n1, n2, n3 down within 20ms":         "the condition does not hold",
		"expect n1 saving":                         "the condition does not hold",
		"push a via leader as p\nwait p unknown": "p is applied, shows nothing, " +
			"is committed at entry 3, is on the disk of n1, is on the disk of n2",
		"push a via leader as p\nwait p lost":  "is committed at entry 3",
		"kill n1\npush a via n1 as p":          "n1 does not accept requests",
		"pop via leader as p\nwait p shows x":  "p is applied, shows nothing",
		"read via leader as r\nwait r shows x": "r is applied, shows nothing; ",
		"push a via n1 as p\nagain p via n1":   "p has no idempotency key",
		"let a, b, c = followers":              "followers matches 2 nodes, but the step needs 3",
		"kill all\nkill leader":                "there is no leader now",
		"remove all": "all matches 3 nodes, but the step needs " +
			"exactly one",
		"kill n1\nrot n1\nstart n1\nexpect n1 up":    `"expect n1 up": the condition does not hold`,
		"push a via n1 as p\nexpect p written by n1": "p is unanswered; members",
	} {
		r := play(t, steps).report()
		if r.Property != brokenScenario || !strings.Contains(r.Detail, why) {
			t.Errorf("%q: %s: %s", steps, r.Property, r.Detail)
		}
	}
}

// TestScenarioList: each scenario is listed with what it is about.
func TestScenarioList(t *testing.T) {
	var out bytes.Buffer
	if err := ListScenarios(&out); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"\nchain                         A chain: the leader and one follower are partitioned ",
		"\nsnapshot-over-divergent-tail  A snapshot replaces a divergent log: ",
	} {
		if !strings.Contains(out.String(), line) {
			t.Errorf("%q is missing in\n%s", line, out.String())
		}
	}
	r := Report{Options: Options{Seed: 5, Scenario: "chain"}.onStore()}
	if got, want := r.Replay(), "drystone sim --seed 5 --scenario chain --trace"; got != want {
		t.Errorf("replay %q, want %q", got, want)
	}
}

// TestScenarioMoments: a step runs within the event for which it waits, and not before its time.
func TestScenarioMoments(t *testing.T) {
	w := play(t, "push a via leader as p\nwait p written by leader\nat 2s kill leader\nwait leader")
	var trace bytes.Buffer
	w.trace.out = &trace
	mustHold(t, w, "moments")
	began, wrote := 0.0, 0.0
	for line := range strings.Lines(trace.String()) {
		now := 0.0
		fmt.Sscan(line, &now)
		switch {
		case strings.Contains(line, " wrote #"):
			wrote = now
		case strings.Contains(line, "did: push"):
			began = now
		case strings.Contains(line, "did: wait p") && now != wrote:
			t.Errorf("written at %f, seen at %f", wrote, now)
		case strings.Contains(line, "did: at 2s") && (now < began+2 || now > began+2.02):
			t.Errorf("begun at %f, and killed at %f", began, now)
		}
	}
}
