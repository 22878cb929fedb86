package slow

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// isSlowPackage is true in the child processes of TestPackage, where this is a slow package.
var isSlowPackage = os.Getenv(callVariable) == "package"

func TestMain(m *testing.M) {
	if isSlowPackage {
		Package(m).Run()
		return
	}
	m.Run()
}

func TestSample(t *testing.T) {
	if isSlowPackage {
		Sample(t, sampled)
	}
}

func sampled(t *testing.T) {
	Long(t)
	if !testing.Short() {
		t.Error("a sample runs without the flag -short")
	}
}

func TestPackage(t *testing.T) {
	if os.Getenv(callVariable) != "" {
		return
	}
	for _, c := range []struct{ variable, flag, passed string }{
		{"", "", "TestSample TestSample/sampled"},
		{"", "-test.short", "TestSample"},
		{"", "-test.run=TestPackage", "TestPackage"},
		{slowVariable, "", "TestSample TestPackage TestOutcomes"},
	} {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.v", c.flag)
		child.Env = []string{callVariable + "=package", c.variable + "=1"}
		out, err := child.CombinedOutput()
		var passed []string
		for _, match := range regexp.MustCompile(`--- PASS: (\S+)`).FindAllSubmatch(out, -1) {
			passed = append(passed, string(match[1]))
		}
		if err != nil || strings.Join(passed, " ") != c.passed {
			t.Errorf("%+v: %v after\n%s", c, err, out)
		}
	}
}
