package languages

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// The Node.js package passes its own tests, in clients/node/test, which start their own nodes.
// They fill the machine and use real timeouts, so this test is not parallel.
func TestNodePackage(t *testing.T) {
	slow.Needs(t, "openssl")
	// With --test-force-exit, a worker that a failed test has left behind cannot hang the run.
	command := exec.CommandContext(t.Context(), "node", "--test", "--test-force-exit",
		"--test-reporter=spec", "test/*.test.ts")
	command.Dir = nodePackage(t)
	command.Env = append(os.Environ(), "TEST_DRYSTONE="+proc.Binary(t))
	output, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, output)
	}
	if !regexp.MustCompile(`\bpass [1-9]`).Match(output) {
		t.Fatalf("%s has run no test:\n%s", command, output)
	}
}
