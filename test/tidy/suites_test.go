package tidy

import (
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestNoTestIsLost checks that a test is skipped only through package slow, which records it, and
// that a part of `make test-slow`, or a target of its own, names each slow package. A package is
// slow if it calls slow.Sample, or if go.mod hides it from ./... with the directive ignore.
func TestNoTestIsLost(t *testing.T) {
	slow.Long(t)
	skips := regexp.MustCompile(`\b(t|tb)\.(Skip|Skipf|SkipNow)\(`)
	isSlow := regexp.MustCompile(`slow\.Sample\(t\b`)
	suite := strings.Join(readLines(t, filepath.Join(root, "internal/testkit/slow/suite.sh")), "\n")
	parts := strings.Join(regexp.MustCompile(`(?m)^.*TEST_SLOW=1 gotest(.*\\\n)*.*`).
		FindAllString(suite, -1), " ")
	makefile := strings.Join(readLines(t, filepath.Join(root, "Makefile")), "\n")
	targets := regexp.MustCompile(`(?m)^.*TEST_SLOW=1 (.*\\\n)*.*`).FindAllString(makefile, -1)
	parts += " " + strings.Join(targets, " ") + " "
	ignored := ignoredDirs(t)
	for _, s := range sources(t) {
		if s.room == "testkit/slow" {
			continue
		}
		dir := filepath.ToSlash(filepath.Dir(s.path))
		isNamed := strings.Contains(parts, dir+" ") || strings.Contains(parts, path.Dir(dir)+"/*/ ")
		if within(dir, ignored) && !(slices.Contains(ignored, dir) && isNamed) {
			t.Errorf("go.mod hides %s: list its package there, and run it in a part of suite.sh", s.path)
		}
		for i, line := range s.lines {
			if s.test && strings.Contains(line, ".Skip") && skips.MatchString(line) {
				t.Errorf("%s:%d skips a test: use package slow", s.path, i+1)
			}
			if isSlow.MatchString(line) && !isNamed {
				t.Errorf("%s:%d: no part in suite.sh runs this package with TEST_SLOW=1", s.path, i+1)
			}
		}
	}
}

// ignoredDirs returns the directories that the directive ignore in go.mod hides from patterns.
func ignoredDirs(t *testing.T) (dirs []string) {
	t.Helper()
	entry := regexp.MustCompile(`^(?:ignore |\t)\./(\S+)`)
	for _, line := range readLines(t, filepath.Join(root, "go.mod")) {
		if match := entry.FindStringSubmatch(line); match != nil {
			dirs = append(dirs, match[1])
		}
	}
	return dirs
}
