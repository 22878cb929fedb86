package drystonetest_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/drystonetest"
)

// The test runs itself without -v, with a loop that does not reply.
func TestCheckLoopWarnsWithoutVerbose(t *testing.T) {
	if os.Getenv("SILENT_LOOP") != "" {
		drystonetest.CheckLoop(t, func(c *drystonetest.Copy) {
			for e := range c.OpenLog().Committed() {
				if e.Save != nil {
					e.Save.Write([]byte("-"))
				}
			}
		}, "x")
		return
	}
	again := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^"+t.Name()+"$")
	again.Env = append(os.Environ(), "SILENT_LOOP=1")
	out, err := again.CombinedOutput()
	const want = "call Copy.CompareState"
	if err != nil || strings.Count(string(out), want) != 1 {
		t.Errorf("the test ends with %v, and must print %q once:\n%s", err, want, out)
	}
}
