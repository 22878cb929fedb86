package e2e

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// RunCommand runs a command of the current binary, and returns its output and exit status.
func RunCommand(t *testing.T, args ...string) (string, int) {
	t.Helper()
	out, err := exec.Command(proc.Binary(t), args...).CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return string(out), exit.ExitCode()
	} else if err != nil {
		t.Fatal(err)
	}
	return string(out), 0
}

// WantExit runs a drystone command, checks its exit status, and returns its output.
func WantExit(t *testing.T, want int, args ...string) string {
	t.Helper()
	out, status := RunCommand(t, args...)
	if status != want {
		t.Fatalf("drystone %q exits with %d, not %d:\n%s", args, status, want, out)
	}
	return out
}

// BuildWith builds a drystone binary in which the source file replacement takes the place of file,
// and returns the binary's path.
func BuildWith(t *testing.T, file, replacement string) string {
	t.Helper()
	dir := t.TempDir()
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {
		absolute(t, file): absolute(t, replacement),
	}})
	if err != nil {
		t.Fatal(err)
	}
	replace, binary := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "drystone")
	if err := os.WriteFile(replace, overlay, 0o600); err != nil {
		t.Fatal(err)
	}
	const program = "github.com/drystone-store/drystone/cmd/drystone"
	build := exec.Command("go", "build", "-overlay", replace, "-o", binary, program)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build drystone: %v: %s", err, out)
	}
	return binary
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return path
}
