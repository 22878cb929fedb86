// Package slow has the rule for slow tests, and records each test that a run leaves out.
//
// `go test ./...` passes with Go alone, in a few minutes. A slow test calls [Only], and a slow
// package calls [Package]. They run only if they are asked for, by TEST_SLOW or by the flag -run:
//
//	TEST_SLOW=1 go test ./test/e2e/faults
//	go test ./test/e2e/faults -run TestChaos
//
// The flag -short also leaves out the tests that call [Long].
//
// The tests that call [Nightly] also need TEST_NIGHTLY=1, which `make nightly` sets.
//
// No test is skipped in any other way, so the Makefile can report all that a run left out.
package slow

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// These names do not begin with DRYSTONE_, since nodes inherit them and would warn of such a name.
const (
	// slowVariable, if not empty, turns the slow suite on.
	slowVariable = "TEST_SLOW"
	// hostsVariable, if not empty, turns on the tests under a real systemd and container runtime.
	hostsVariable = "TEST_HOSTS"
	// nightlyVariable, if not empty, turns on the tests that only a release needs.
	nightlyVariable = "TEST_NIGHTLY"
	// completeVariable, if not empty, fails a test that lacks something, and runs long tests and all
	// rounds. CI sets it.
	completeVariable = "TEST_COMPLETE"
	// optionalVariable lists, with commas, what may be missing even then.
	optionalVariable = "TEST_OPTIONAL"
	// notesVariable names a file that gets a line for each skipped test: the reason, a tab, the test.
	notesVariable = "TEST_NOTES"
)

const slowReason = "slow (make test-slow runs them)"

// Only skips the test unless slow tests are asked for.
func Only(tb testing.TB) {
	tb.Helper()
	if !isAsked() {
		skip(tb, slowReason)
	}
}

// isAsked reports whether the slow tests run.
func isAsked() bool {
	selected := flag.Lookup("test.run").Value.String()
	return os.Getenv(slowVariable) != "" || selected != "" && !strings.Contains(selected, sampleName)
}

// Nightly skips the test unless `make nightly` runs it, also in CI. It is for tests that only a
// release needs, such as those of packages and of older releases. A helper may call it.
func Nightly(tb testing.TB) {
	tb.Helper()
	if os.Getenv(nightlyVariable) == "" {
		skip(tb, "for a release (make nightly runs them)")
	}
}

// OnHosts skips the test unless `make test-hosts` or `make test-kubernetes` runs it, also in CI.
func OnHosts(tb testing.TB) {
	tb.Helper()
	if os.Getenv(hostsVariable) == "" {
		skip(tb, "on real hosts (make test-hosts and test-kubernetes run them)")
	}
}

// Needs skips the test if one of the programs is not on the PATH. In CI it fails the test instead.
func Needs(tb testing.TB, programs ...string) {
	tb.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			Lacks(tb, program)
		}
	}
}

// Lacks skips the test because it needs something that this machine does not have, such as "root"
// or "the git history". In CI it fails the test instead, so that CI leaves nothing out.
func Lacks(tb testing.TB, what string) {
	tb.Helper()
	optional := strings.Split(os.Getenv(optionalVariable), ",")
	if isComplete() && !slices.Contains(optional, what) {
		tb.Fatalf("this test needs %s, and %s forbids leaving it out", what, completeVariable)
	}
	skip(tb, "missing "+what)
}

func skip(tb testing.TB, reason string) {
	tb.Helper()
	if path := os.Getenv(notesVariable); path != "" {
		if err := appendLine(path, reason+"\t"+tb.Name()); err != nil {
			tb.Fatalf("record that the test is left out: %v", err)
		}
	}
	tb.Skipf("left out: %s", reason)
}

// appendLine uses a single write, because the tests of many packages append at the same time.
func appendLine(path, line string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintln(f, line); err != nil {
		f.Close()
		return err
	}
	return f.Close()
}
