package slow

import (
	"os"
	"os/exec"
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
	case "remedy":
		t.Setenv(optionalVariable, "the history")
		Lacks(t, "the history (fetch it)")
		return
	case "optional":
		t.Setenv(optionalVariable, "other,no-such-program")
		Needs(t, "no-such-program")
		return
	}
	for _, c := range []struct{ call, variable, outcome, reason string }{
		{"long", "", "PASS", ""},
		{"long", "-test.short", "SKIP", longReason},
		{"rounds", "", "SKIP", ""},
		{"rounds", completeVariable, "PASS", ""},
		{"rounds", slowVariable, "PASS", ""},
		{"rounds", "-test.run=Outcomes", "PASS", ""},
		{"nightly", slowVariable, "SKIP", "for a release (make nightly runs them)"},
		{"nightly", nightlyVariable, "PASS", ""},
		{"present", completeVariable, "PASS", ""},
		{"missing", "", "SKIP", "missing no-such-program"},
		{"missing", completeVariable, "FAIL", ""},
		{"remedy", completeVariable, "SKIP", "missing the history (fetch it)"},
		{"optional", completeVariable, "SKIP", "missing no-such-program"},
	} {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.v")
		child.Env = []string{callVariable + "=" + c.call}
		if strings.HasPrefix(c.variable, "-") {
			child.Args = append(child.Args, c.variable)
		} else if c.variable != "" {
			child.Env = append(child.Env, c.variable+"=1")
		}
		out, _ := child.CombinedOutput()
		_, reason, _ := strings.Cut(string(out), SkipPrefix)
		reason, _, _ = strings.Cut(reason, "\n")
		if !strings.Contains(string(out), "--- "+c.outcome+": TestOutcomes") || reason != c.reason {
			t.Errorf("%+v: the reason is %q after\n%s", c, reason, out)
		}
	}
}
