package tidy

import (
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestNoTestIsLost checks that a test is skipped only through package slow, which records it, and
// that a part of `make test-slow`, or a target of its own, names each slow package.
func TestNoTestIsLost(t *testing.T) {
	slow.Long(t)
	skips := regexp.MustCompile(`\b(t|tb)\.(Skip|Skipf|SkipNow)\(`)
	isSlow := regexp.MustCompile(`\bslow\.Sample\(t\b`)
	suite := strings.Join(readLines(t, filepath.Join(root, "internal/testkit/slow/suite.sh")), "\n")
	parts := strings.Join(regexp.MustCompile(`(?m)^.*TEST_SLOW=1 gotest(.*\\\n)*.*`).
		FindAllString(suite, -1), " ")
	makefile := strings.Join(readLines(t, filepath.Join(root, "Makefile")), "\n")
	targets := regexp.MustCompile(`(?m)^.*TEST_SLOW=1 (.*\\\n)*.*`).FindAllString(makefile, -1)
	parts += " " + strings.Join(targets, " ") + " "
	for _, s := range sources(t) {
		if s.room == "testkit/slow" {
			continue
		}
		dir := filepath.ToSlash(filepath.Dir(s.path))
		isNamed := strings.Contains(parts, dir+" ") || strings.Contains(parts, path.Dir(dir)+"/... ")
		for i, line := range s.lines {
			if s.test && skips.MatchString(line) {
				t.Errorf("%s:%d skips a test: use package slow", s.path, i+1)
			}
			if isSlow.MatchString(line) && !isNamed {
				t.Errorf("%s:%d: no part in suite.sh runs this package with TEST_SLOW=1", s.path, i+1)
			}
		}
	}
}
