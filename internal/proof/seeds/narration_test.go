package seeds

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/etcdraft"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/proof/scenario"
	"github.com/drystone-store/drystone/internal/proof/sim"
	"github.com/drystone-store/drystone/internal/proof/workload/storeload"
	"github.com/drystone-store/drystone/raft"
)

// expectInOrder checks that text matches the patterns one after the other, however it is wrapped.
func expectInOrder(t *testing.T, text string, patterns ...string) {
	t.Helper()
	rest := strings.Join(strings.Fields(text), " ")
	for _, pattern := range patterns {
		at := regexp.MustCompile(pattern).FindStringIndex(rest)
		if at == nil {
			t.Fatalf("%s is missing or out of order in\n%s", pattern, text)
		}
		rest = rest[at[1]:]
	}
}

// Figure 8 is narrated once, in the paper's steps, and standard output does not change.
func TestNarrationFigure8(t *testing.T) {
	etcd := replica.EngineKind{
		Name: etcdraft.Name,
		New:  func(c raft.Config, d raft.Restored) replica.Engine { return etcdraft.New(c, d) },
	}
	for name, c := range map[string]Command{
		"one seed": {Options: sim.Options{Seed: 1}},
		"etcd":     {Options: sim.Options{Seed: 1, Engine: etcd}},
		"story":    {Options: sim.Options{Seed: 2}, Story: true},
		"seeds":    {Options: sim.Options{Seed: 3}, Runs: 2},
	} {
		t.Run(name, func(t *testing.T) {
			c.Scenario = "figure8"
			want, _, _ := strings.Cut(mustRun(t, c), "speed=")
			var narration bytes.Buffer
			c.Narration = &narration
			got, _, _ := strings.Cut(mustRun(t, c), "speed=")
			if got != want && c.Runs == 0 { // a summary has real times
				t.Errorf("standard output is\n%s\nwant\n%s", got, want)
			}
			expectInOrder(t, narration.String(),
				`\(a\) S1 is the leader`, `is now stored on S1 and S2\.`,
				`committed up to \d+ S1 \d[^(]* S5 \d`, // a row has only the paper's name
				`\(b\) S1 crashes`, `S5 is elected leader of term \d by S3, S4 and S5`,
				`\(c\) S5 crashes`, `stored on S1, S2, S3 and S4`, `but it is not committed`,
				`S5 could still be elected`,
				`\(d\) S1 crashes`, `S5 is elected`, `is overwritten on`, `the reply "new"`,
				`the same through \(c\)\. \(e\)`, `and with it the earlier entry "push old"`,
				`S5 cannot be elected`, `the reply "old"`)
			if strings.Count(narration.String(), "(a)") != 1 ||
				strings.Contains(narration.String(), "violation") {
				t.Error(&narration)
			}
		})
	}
}

// The narration follows the run, not the scenario's comments, and ends where the run fails.
func TestNarrationOfFailure(t *testing.T) {
	file := filepath.Join(t.TempDir(), "wrong.txt")
	text := "# Wrong.\n# (a) The push is lost.\npush 1%d via leader as p\nwait p lost within 1s\n" +
		"# (b) All crash.\nkill all\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var out, narration bytes.Buffer
	c := Command{Options: sim.Options{Seed: 1, Scenario: file}, Narration: &narration}
	if ok, err := c.Run(&out); ok || err != nil {
		t.Fatalf("%v %v", ok, err)
	}
	expectInOrder(t, narration.String(), `\(a\)`, `"push 1%d" \(index \d, term \d\) is committed`,
		`gets an acknowledgement`, `violation of the property Scenario`)
	if regexp.MustCompile(`\(b\)|crash|is lost`).Match(narration.Bytes()) {
		t.Error(&narration)
	}
}

// A request that is committed twice, or too late, does not seem to be executed there.
func TestNarrationOfSkippedEntries(t *testing.T) {
	for name, want := range map[string]string{
		"leader-dies-before-answer": `has no effect: the request was executed at index 3`,
		"minority-cut-off":          `The state machine rejects "push 20"`,
	} {
		var narration bytes.Buffer
		mustRun(t, Command{Options: sim.Options{Seed: 1, Scenario: name}, Narration: &narration})
		expectInOrder(t, narration.String(), want)
	}
}

// A result comes with its reason, which is taken from the run.
func TestNarrationGivesReasons(t *testing.T) {
	for name, want := range map[string][]string{
		"three-generals": {
			`"push night" \(index 4, term 2\) is committed`, `agree that "night" is at the bottom`,
		},
		"minority-cut-off": {
			`Node 3 steps down as leader, because it has not heard from a majority`,
			`the error no_leader, because node 3 found no leader`,
			`Node 3 has not seen "push 20" applied, so it has resent`,
			`rejects "push 20" \(index 6, term 2\), because its deadline has passed`,
		},
		"amnesia":           {`cannot reach a majority`, `the later term is more up to date`},
		"bit-rot":           {`can share one log entry`, `refuses to start, because its log fails`},
		"chain":             {`Node 3 asked for a pre-vote`, `Node 2 refused`},
		"generals-decide":   {`Only the first "decide"`, `agree on "dawn"`},
		"leader-dies-alone": {`because node 1 went down`, `It was never committed`},
		"mute-leader":       {`elected leader of term 2 by nodes 2 and 3`}, // node 1's vote is dropped
		"stuck-leader-disk": {`steps down as leader, because its disk hangs`},
	} {
		t.Run(name, func(t *testing.T) {
			var narration bytes.Buffer
			mustRun(t, Command{Options: sim.Options{Seed: 1, Scenario: name}, Narration: &narration})
			expectInOrder(t, narration.String(), want...)
		})
	}
}

// Every built-in scenario can be narrated, and runs exactly as it does without a narrator.
func TestNarrationChangesNoRun(t *testing.T) {
	unexplained := regexp.MustCompile(`steps down as leader\.|rejects "[^"]*" \([^)]*\)\.`)
	for _, name := range scenario.Names() {
		o := sim.Options{Seed: 1, Scenario: name, Store: storeload.New}
		want := sim.Run(o)
		o.Narrate = true
		got := sim.Run(o)
		var text bytes.Buffer
		printParts(&text, &got, 0)
		if got.Digest != want.Digest || text.Len() == 0 || strings.Contains(text.String(), "%!") {
			t.Errorf("%s: digest %x, want %x\n%s", name, got.Digest, want.Digest, &text)
		}
		if bare := unexplained.FindString(text.String()); bare != "" {
			t.Errorf("%s: %q has no reason in\n%s", name, bare, &text)
		}
	}
}
