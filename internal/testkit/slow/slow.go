// Package slow has the rule for slow tests. CONTRIBUTING.md has it as a table.
//
// `go test ./...` passes with Go alone. The tests of a slow package, which calls [Package], run
// only if they are asked for, by TEST_SLOW or by the flag -run:
//
//	TEST_SLOW=1 go test ./cmd/drystone
//	go test ./cmd/drystone -run TestDev
//
// A package below test/ that has only slow tests does not call Package. Instead, go.mod ignores it,
// so that `go test ./...` does not even compile it. Its tests run when a command names it.
//
// The flag -short also leaves out the tests that call [Long]. The tests that call [Nightly] also
// need TEST_NIGHTLY=1, which `make nightly` sets.
//
// No test is skipped in any other way, so the Makefile can report all that a run left out.
package slow

import (
	"flag"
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
	// nightlyVariable, if not empty, turns on the tests that only a release needs.
	nightlyVariable = "TEST_NIGHTLY"
	// completeVariable, if not empty, fails a test that lacks something, and runs long tests and all
	// rounds. CI sets it.
	completeVariable = "TEST_COMPLETE"
	// optionalVariable lists, with commas, what may be missing even then.
	optionalVariable = "TEST_OPTIONAL"
)

const slowReason = "slow (make test-slow runs them)"

// isAsked reports whether the slow tests run.
func isAsked() bool {
	selected := flag.Lookup("test.run").Value.String()
	return os.Getenv(slowVariable) != "" || selected != "" && !strings.Contains(selected, sampleName)
}

// Nightly skips the test unless `make nightly` runs it, also in CI. It is for tests that only a
// release needs, such as those of packages and of old data. A helper may call it.
func Nightly(tb testing.TB) {
	tb.Helper()
	if os.Getenv(nightlyVariable) == "" {
		skip(tb, "for a release (make nightly runs them)")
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
// A remedy may follow the name in parentheses. TEST_OPTIONAL lists the name without it.
func Lacks(tb testing.TB, what string) {
	tb.Helper()
	optional := strings.Split(os.Getenv(optionalVariable), ",")
	name, _, _ := strings.Cut(what, " (")
	if isComplete() && !slices.Contains(optional, name) {
		tb.Fatalf("this test needs %s, and %s forbids leaving it out", what, completeVariable)
	}
	skip(tb, "missing "+what)
}

// SkipPrefix precedes the reason in the output of a test that is left out.
const SkipPrefix = "left out: "

func skip(tb testing.TB, reason string) {
	tb.Helper()
	tb.Skip(SkipPrefix + reason)
}
