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
	workflows := map[string]string{
		"change": "ci", "nightly": "nightly", "search": "search", "weekly": "weekly",
	}
	for group, workflow := range workflows {
		local := list(".ci/run", group+`=\((.*)\)`)
		hosted := list(".github/workflows/"+workflow+".yml", `part: \[(.*)\]`)
		if local != hosted {
			t.Errorf(".ci/run has the parts %s, but the workflow %s has %s", local, workflow, hosted)
		}
	}
}

// TestReleaseWaitsForNoSearch checks that a tag runs no part that searches with new random inputs.
func TestReleaseWaitsForNoSearch(t *testing.T) {
	read := func(workflow string) string {
		return strings.Join(readLines(t, filepath.Join(root, ".github/workflows", workflow)), "\n")
	}
	calls := regexp.MustCompile(`uses: \./\.github/workflows/(\S+)`).
		FindAllStringSubmatch(read("release.yml"), -1)
	if len(calls) == 0 {
		t.Fatal("release.yml calls no workflow: the pattern no longer matches")
	}
	searches := regexp.MustCompile(`part:.*[ \[](seeds|etcd-seeds|client-seeds|fuzz)\b`)
	for _, call := range calls {
		if match := searches.FindStringSubmatch(read(call[1])); match != nil {
			t.Errorf("a release waits for the part %s in %s; move it to search.yml", match[1], call[1])
		}
	}
}

// TestWorkflowsUseTheGoOfTheModule checks that GitHub installs the latest patch of the module's Go.
func TestWorkflowsUseTheGoOfTheModule(t *testing.T) {
	module := strings.Join(readLines(t, filepath.Join(root, "go.mod")), "\n")
	want := "go-version: " + regexp.MustCompile(`(?m)^go (1\.\d+)`).FindStringSubmatch(module)[1] + ".x"
	paths, _ := filepath.Glob(root + "/.github/workflows/*.yml")
	checked := 0
	for _, path := range paths {
		for i, line := range readLines(t, path) {
			if !strings.HasPrefix(strings.TrimSpace(line), "go-version") {
				continue
			}
			checked++
			if strings.TrimSpace(line) != want {
				t.Errorf("%s:%d: want %q", path, i+1, want)
			}
		}
	}
	if checked == 0 {
		t.Error("no workflow installs Go: the pattern no longer matches")
	}
}
