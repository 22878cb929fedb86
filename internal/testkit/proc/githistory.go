package proc

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var findRoot = sync.OnceValues(func() (string, error) {
	const self = "github.com/drystone-store/drystone/internal/testkit/proc"
	out, err := exec.Command("go", "list", "-find", "-f", "{{.Dir}}", self).Output()
	return filepath.Join(strings.TrimSpace(string(out)), "..", "..", ".."), err
})

// repositoryRoot returns the directory of this module, also in a test of another module.
func repositoryRoot(tb testing.TB) string {
	tb.Helper()
	root, err := findRoot()
	if err != nil {
		tb.Fatalf("find the root of the repository: %v", err)
	}
	return root
}

// NeedsCommit skips the test, or in CI fails it, unless this git clone has the given commit. See
// [slow.Lacks].
func NeedsCommit(tb testing.TB, commit string) {
	tb.Helper()
	if remedy := checkCommit(repositoryRoot(tb), commit); remedy != "" {
		slow.Lacks(tb, "the git history ("+remedy+")")
	}
}

// checkCommit returns "" if the clone at root has the given commit. Otherwise it returns advice on
// how a user can get the commit.
func checkCommit(root, commit string) (remedy string) {
	if _, err := os.Stat(filepath.Join(root, ".git")); err != nil {
		return "run the tests in a git clone"
	}
	if _, err := exec.LookPath("git"); err != nil {
		return "install git"
	}
	if _, err := runGit(root, "cat-file", "-e", commit+"^{commit}"); err == nil {
		return ""
	}
	if out, _ := runGit(root, "rev-parse", "--is-shallow-repository"); string(out) == "true\n" {
		return "run git fetch --unshallow"
	}
	return "fetch commit " + commit + " from the upstream repository"
}

// extractSource writes the files of a commit into dir. It omits the tests and their archives,
// which are most of the bytes.
func extractSource(root, commit, dir string) error {
	// The user's settings must not convert line endings.
	archive, err := runGit(root, "-c", "core.autocrlf=false", "-c", "core.attributesFile="+os.DevNull,
		"archive", "--format=tar", commit, "--",
		":(exclude,glob)**/testdata/**/*.gz", ":(exclude,glob)**/*_test.go")
	if err != nil {
		return err
	}
	return extractTar(bytes.NewReader(archive), dir)
}

// runGit runs a git command in root, and returns its output. It passes --git-dir, because git would
// otherwise search the parent directories, or use the GIT_DIR of a hook.
func runGit(root string, args ...string) ([]byte, error) {
	command := exec.Command("git", append([]string{"-C", root, "--git-dir=.git"}, args...)...)
	var stderr strings.Builder
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", command, err, &stderr)
	}
	return out, nil
}
