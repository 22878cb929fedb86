package slow

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// callVariable tells a child process of a test what to call.
const callVariable = "SLOW_TEST_CALL"

// TestOutcomes runs itself in a child process, which calls the function that is under test.
func TestOutcomes(t *testing.T) {
	switch os.Getenv(callVariable) {
	case "package":
		return
	case "only":
		Only(t)
		return
	case "long":
		Long(t)
		return
	case "rounds":
		if Rounds(1, 2) == 1 {
			t.SkipNow()
		}
		return
	case "nightly":
		Nightly(t)
		return
	case "present":
		Needs(t, os.Args[0])
		return
	case "missing":
		Needs(t, os.Args[0], "no-such-program")
		return
	case "optional":
		t.Setenv(optionalVariable, "other,no-such-program")
		Needs(t, "no-such-program")
		return
	}
	for _, c := range []struct{ call, variable, outcome, notes string }{
		{"only", "", "SKIP", "slow (make test-slow runs them)\tTestOutcomes\n"},
		{"only", completeVariable, "SKIP", "slow (make test-slow runs them)\tTestOutcomes\n"},
		{"only", slowVariable, "PASS", ""},
		{"only", "-test.run=Outcomes", "PASS", ""},
		{"long", "", "PASS", ""},
		{"long", "-test.short", "SKIP", longReason + "\tTestOutcomes\n"},
		{"rounds", "", "SKIP", ""},
		{"rounds", completeVariable, "PASS", ""},
		{"rounds", slowVariable, "PASS", ""},
		{"nightly", slowVariable, "SKIP", "for a release (make nightly runs them)\tTestOutcomes\n"},
		{"nightly", nightlyVariable, "PASS", ""},
		{"present", completeVariable, "PASS", ""},
		{"missing", "", "SKIP", "missing no-such-program\tTestOutcomes\n"},
		{"missing", completeVariable, "FAIL", ""},
		{"optional", completeVariable, "SKIP", "missing no-such-program\tTestOutcomes\n"},
	} {
		path := filepath.Join(t.TempDir(), "notes")
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.v")
		child.Env = []string{callVariable + "=" + c.call, notesVariable + "=" + path}
		if strings.HasPrefix(c.variable, "-") {
			child.Args = append(child.Args, c.variable)
		} else if c.variable != "" {
			child.Env = append(child.Env, c.variable+"=1")
		}
		out, _ := child.CombinedOutput()
		notes, _ := os.ReadFile(path)
		if !strings.Contains(string(out), "--- "+c.outcome+": TestOutcomes") || string(notes) != c.notes {
			t.Errorf("%+v: the notes are %q after\n%s", c, notes, out)
		}
	}
}
