package tidy

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestNoTestIsLost checks that a test is skipped only through package slow, which records it, and
// that `make test-slow` finds each slow test: it looks for the call in the Test function itself.
func TestNoTestIsLost(t *testing.T) {
	skips := regexp.MustCompile(`\b(t|tb)\.(Skip|Skipf|SkipNow)\(`)
	slow := regexp.MustCompile(`slow\.Only\(`)
	for _, s := range sources(t) {
		if s.room == "testkit/slow" {
			continue
		}
		inTest := false
		for i, line := range s.lines {
			if strings.HasPrefix(line, "func ") {
				inTest = strings.HasPrefix(line, "func Test")
			}
			if s.test && skips.MatchString(line) {
				t.Errorf("%s:%d skips a test: use package slow", s.path, i+1)
			}
			ownModule := s.room == "test/browser" || strings.HasPrefix(s.room, "examples/") ||
				strings.HasPrefix(s.path, "bench/")
			if slow.MatchString(line) && (!inTest || ownModule) {
				t.Errorf("%s:%d: call slow.Only in a Test function of the main module", s.path, i+1)
			}
		}
	}
}

// TestWorkflowRunsEveryPart checks that GitHub runs the same parts as .ci/run does.
func TestWorkflowRunsEveryPart(t *testing.T) {
	list := func(path, pattern string) string {
		text := strings.Join(readLines(t, filepath.Join(root, path)), "\n")
		match := regexp.MustCompile(pattern).FindStringSubmatch(text)
		if match == nil {
			t.Fatalf("%s has no list of parts", path)
		}
		return strings.ReplaceAll(match[1], ",", "")
	}
	local := list(".ci/run", `all=\((.*)\)`)
	hosted := list(".github/workflows/ci.yml", `part: \[(.*)\]`)
	if local != hosted {
		t.Errorf(".ci/run has the parts %s, but the workflow has %s", local, hosted)
	}
}
