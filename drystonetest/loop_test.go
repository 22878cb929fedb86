package drystonetest_test

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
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

// This package has a TestMain, which a child process of CheckLoop would run a second time.
func TestCheckLoopRepeatsNoTestMain(t *testing.T) {
	if os.Getenv("DISK_LOOP") != "" {
		drystonetest.CheckLoop(t, func(c *drystonetest.Copy) {
			file := filepath.Join(c.Dir, "position")
			position, _ := os.ReadFile(file)
			for e := range c.OpenDiskLog(position).Committed() {
				if e.Freeze != nil {
					e.Freeze(func(io.Writer) error { return nil })
				} else if err := os.WriteFile(file, e.Position(), 0o600); err != nil {
					e.Fail(err)
				}
			}
		}, "x")
		return
	}
	again := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run", "^"+t.Name()+"$")
	again.Env = append(os.Environ(), "DISK_LOOP=1")
	out, err := again.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "would repeat your TestMain") {
		t.Errorf("the test ends with %v, and must name the check that it leaves out:\n%s", err, out)
	}
}
