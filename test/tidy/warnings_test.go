package tidy

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestEachWarningIsCaused checks that some test calls warningtest.Expect with each declared kind.
func TestEachWarningIsCaused(t *testing.T) {
	slow.Long(t)
	expected := map[string]bool{}
	call := regexp.MustCompile(`(?m)^[^/\n]*warningtest\.Expect\(t, warning\.(\w+),`)
	err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, match := range call.FindAllSubmatch(text, -1) {
			expected[string(match[1])] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	kinds, err := os.ReadFile(filepath.Join(root, "internal/base/warning/kinds.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range warning.Declarations() {
		name := regexp.MustCompile(`(\w+) += declare\("` + string(d.Kind) + `"`).FindSubmatch(kinds)
		if name == nil || !expected[string(name[1])] {
			t.Errorf("no test causes the warning %s, and checks it with warningtest.Expect", d.Kind)
		}
	}
}
