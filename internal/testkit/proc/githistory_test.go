package proc

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// makeRepositories returns a directory with several kinds of checkout, and an old commit of "full".
func makeRepositories(t *testing.T) (dir, commit string) {
	slow.Needs(t, "git", "sh")
	script := exec.CommandContext(t.Context(), "sh", "-ec", `
		git config --global user.name test
		git config --global user.email test@example.com
		git init -q unrelated
		git init -q full
		cd full
		mkdir -p a/testdata copy
		echo old | tee a/a.go a/a_test.go a/testdata/data.tar.gz >a/testdata/input
		git add .
		git commit -qm old
		git rev-parse HEAD
		echo new >a/a.go
		git commit -qam new
		git clone -q --no-local --depth 1 . ../shallow
		git worktree add -q ../worktree
		git config core.autocrlf true`)
	dir = t.TempDir()
	script.Dir = dir
	script.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "GIT_CONFIG_NOSYSTEM=1"}
	script.Stderr = t.Output()
	out, err := script.Output()
	if err != nil {
		t.Fatal(err)
	}
	return dir, strings.TrimSpace(string(out))
}

func TestHistoryRemedies(t *testing.T) {
	dir, commit := makeRepositories(t)
	for root, want := range map[string]string{
		"full":      "",
		"worktree":  "",
		"shallow":   "run git fetch --unshallow",
		"full/copy": "run the tests in a git clone",
		"unrelated": "fetch commit " + commit + " from the upstream repository",
	} {
		if got := checkCommit(filepath.Join(dir, root), commit); got != want {
			t.Errorf("%s: the remedy is %q, want %q", root, got, want)
		}
	}
	t.Setenv("PATH", t.TempDir())
	if got := checkCommit(filepath.Join(dir, "full"), commit); got != "install git" {
		t.Errorf("without git, the remedy is %q", got)
	}
}

func TestHistorySource(t *testing.T) {
	dir, commit := makeRepositories(t)
	source := t.TempDir()
	if err := extractSource(filepath.Join(dir, "full"), commit, source); err != nil {
		t.Fatal(err)
	}
	var files []string
	err := fs.WalkDir(os.DirFS(source), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(source, path))
		files = append(files, path+": "+string(content))
		return err
	})
	want := []string{"a/a.go: old\n", "a/testdata/input: old\n"}
	if err != nil || !slices.Equal(files, want) {
		t.Errorf("the source has %q, want %q: %v", files, want, err)
	}
}
