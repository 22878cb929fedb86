package hosts

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const root = "../.."

// waitTimeout ends a wait for a condition. It is long enough for a boot on a busy machine.
const waitTimeout = 5 * time.Minute

// needs leaves the test out unless `make test-hosts` runs it as root, and the programs exist. Every
// test calls it first.
func needs(t *testing.T, programs ...string) {
	t.Helper()
	slow.Nightly(t)
	if os.Geteuid() != 0 {
		slow.Lacks(t, "root")
	}
	slow.Needs(t, "bash", "findmnt", "ip", "make", "nsenter", "unshare")
	slow.Needs(t, programs...)
}

// buildDist runs `make dist` once, and returns the directory with its files. TEST_DIST names a
// directory to test instead, such as the files of a release.
var buildDist = sync.OnceValues(func() (string, error) {
	if dir := os.Getenv("TEST_DIST"); dir != "" {
		return dir, nil
	}
	if _, err := output(exec.Command("make", "-C", root, "dist", "ARCH="+runtime.GOARCH)); err != nil {
		return "", err
	}
	return filepath.Abs(filepath.Join(root, "dist"))
})

// distFile returns the absolute path of the one file of `make dist` that matches the pattern.
func distFile(t *testing.T, pattern string) string {
	t.Helper()
	dir, err := buildDist()
	must(t, err)
	paths, err := filepath.Glob(filepath.Join(dir, pattern))
	must(t, err)
	if len(paths) != 1 {
		t.Fatalf("%s has %d files that match %s, want 1", dir, len(paths), pattern)
	}
	return paths[0]
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expect(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return string(text)
}

// output runs a command and returns its standard output, without the final newline. An error
// includes the command and all that it printed.
func output(c *exec.Cmd) (string, error) {
	var stdout, stderr bytes.Buffer
	c.Stdout = &stdout
	c.Stderr = &stderr
	if err := c.Run(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", c, err, &stdout, &stderr)
	}
	return strings.TrimSuffix(stdout.String(), "\n"), nil
}

// eventually calls try until it succeeds.
func eventually(t *testing.T, what string, try func() error) {
	t.Helper()
	poll.Succeeds(t, what, try, poll.Every(250*time.Millisecond), poll.Within(waitTimeout))
}
