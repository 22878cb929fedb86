package drystonetest_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/drystonetest"
)

// The test runs itself without -v, with a loop that neither replies nor saves.
func TestCheckLoopWarnsWithoutVerbose(t *testing.T) {
	if os.Getenv("SILENT_LOOP") != "" {
		drystonetest.CheckLoop(t, func(c *drystonetest.Copy) {
			for range c.OpenLog().Committed() {
			}
		}, "x")
		return
	}
	again := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^"+t.Name()+"$")
	again.Env = append(os.Environ(), "SILENT_LOOP=1")
	out, err := again.CombinedOutput()
	for _, want := range []string{"call Copy.CompareState", "save at least one byte"} {
		if err != nil || strings.Count(string(out), want) != 1 {
			t.Errorf("the test ends with %v, and must print %q once:\n%s", err, want, out)
		}
	}
}
