package deploy

import (
	"debug/elf"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var full = flag.Bool("dist.full", false,
	"build all architectures, and compare with a build that has an empty cache")

func architectures() []string {
	if *full {
		return []string{"amd64", "arm64"}
	}
	return []string{runtime.GOARCH}
}

// shared is the release that all tests use. TestMain removes dir.
var shared struct {
	once sync.Once
	dir  string
	tree string // "" if the build failed
}

// git runs git without the user's settings, at a fixed time.
func git(t *testing.T, dir string, args ...string) string {
	t.Helper()
	return run(t, dir, append([]string{"env", "GIT_CONFIG_GLOBAL=/dev/null",
		"GIT_AUTHOR_DATE=2026-01-02T03:04:05Z", "GIT_COMMITTER_DATE=2026-01-02T03:04:05Z",
		"git", "-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...)
}

// releaseTree returns a clone of this tree, committed or not, that has the tag v1.2.3-rc.1 and in
// which `make dist` has run.
func releaseTree(t *testing.T) string {
	t.Helper()
	slow.Nightly(t)
	slow.Needs(t, "git", "make")
	shared.once.Do(func() {
		var err error
		shared.dir, err = os.MkdirTemp("", "drystone-release-")
		must(t, err)
		git(t, shared.dir, "init", "--bare", "origin")
		origin := "--git-dir=" + filepath.Join(shared.dir, "origin")
		git(t, root, origin, "--work-tree=.", "add", "--all")
		git(t, root, origin, "--work-tree=.", "commit", "--message=this tree")
		git(t, root, origin, "tag", "v1.2.3-rc.1")
		git(t, shared.dir, "clone", "origin", "tree")
		tree := filepath.Join(shared.dir, "tree")
		run(t, tree, "make", "dist", "ARCH="+strings.Join(architectures(), ","))
		shared.tree = tree
	})
	if shared.tree == "" {
		t.Fatal("make dist has failed in another test")
	}
	return shared.tree
}

// releaseFile returns the path of a file that `make dist` has written.
func releaseFile(t *testing.T, name string) string {
	t.Helper()
	return filepath.Join(releaseTree(t), "dist", name)
}

// TestReproducible builds the same commit in a different environment.
func TestReproducible(t *testing.T) {
	t.Parallel()
	first, home := releaseTree(t), t.TempDir()
	script := `umask 077 && git clone --quiet "$1" 'second tree' && cd 'second tree' &&
		touch untracked deploy/drystone.service~ && make dist ARCH="$2"`
	c := exec.Command("sh", "-c", script, "sh", first, strings.Join(architectures(), ","))
	c.Dir = home
	c.Env = append(c.Environ(), "TZ=Asia/Kathmandu", "LC_ALL=C", "GOMAXPROCS=3", "TMPDIR="+home,
		"GOFLAGS=-tags=invariants", "DRYSTONE_TIMEOUT=3s", "VERSION=9")
	if *full {
		c.Env = append(c.Env, "GOCACHE="+t.TempDir())
	}
	_, err := output(c)
	must(t, err)
	sums := readFile(t, first, "dist/SHA256SUMS")
	t.Log("\n" + sums)
	expect(t, "the second checksums", readFile(t, home, "second tree/dist/SHA256SUMS"), sums)
	checked := run(t, filepath.Join(first, "dist"), "sha256sum", "--check", "--strict", "SHA256SUMS")
	// clientPackage checks that the files which depend on installed tools are listed.
	clients, err := filepath.Glob(filepath.Join(first, "dist", "drystone-*"))
	must(t, err)
	want := 2*len(architectures()) + 1 + len(clients)
	if got := strings.Count(checked, ": OK"); got != want {
		t.Errorf("SHA256SUMS lists %d files, want %d", got, want)
	}
	expect(t, "git status after make dist",
		git(t, first, "status", "--porcelain", "--ignored"), "!! dist/")
}

func TestTarball(t *testing.T) {
	t.Parallel()
	machines := map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}
	for _, arch := range architectures() {
		dir, name := t.TempDir(), "drystone_1.2.3-rc.1_linux_"+arch
		run(t, dir, "tar", "xf", releaseFile(t, name+".tar.gz"))
		dir = filepath.Join(dir, name)
		binary, err := elf.Open(filepath.Join(dir, "drystone"))
		must(t, err)
		defer binary.Close()
		if binary.Machine != machines[arch] || binary.Section(".interp") != nil {
			t.Errorf("%s: the binary is for %v, or is not static", arch, binary.Machine)
		}
		if arch != runtime.GOARCH {
			continue
		}
		if v := run(t, dir, "./drystone", "version"); !strings.HasPrefix(v, "drystone 1.2.3-rc.1 (") {
			t.Errorf("drystone version prints %q", v)
		}
		notices := readFile(t, dir, "NOTICES")
		for line := range strings.Lines(run(t, dir, "go", "version", "-m", "drystone")) {
			if f := strings.Fields(line); f[0] == "dep" && !strings.Contains(notices, f[1]+" "+f[2]) {
				t.Errorf("NOTICES lacks the linked module %s", f[1])
			}
		}
	}
}

func TestVersionFromGit(t *testing.T) {
	slow.Nightly(t)
	slow.Needs(t, "git")
	t.Parallel()
	tree, tool := t.TempDir(), filepath.Join(t.TempDir(), "dist")
	run(t, root, "go", "build", "-C", "tools", "-buildvcs=false", "-o", tool, "./dist")
	version := func(flags ...string) string {
		return run(t, tree, append([]string{tool, "-n", "-root", "."}, flags...)...)
	}
	commit := func() (suffix string) {
		git(t, tree, "add", "--all")
		git(t, tree, "commit", "--allow-empty", "--message=change")
		return "+git.20260102030405." + git(t, tree, "rev-parse", "HEAD")[:12]
	}
	notes := filepath.Join(tree, "CHANGELOG.md")
	writeFile(t, notes, "## Next release\n\n## 0.2\n\n## 0.1\n", 0o644)
	expect(t, "without git", version(), "0.2.0+unknown")
	expect(t, "with a given version", version("-version", "v3.0.0"), "3.0.0")
	_, err := output(exec.Command(tool, "-n", "-root", tree, "-version", "../latest"))
	if err == nil || !strings.Contains(err.Error(), "invalid version") {
		t.Errorf("an invalid version: %v", err)
	}

	git(t, tree, "init")
	suffix := commit()
	expect(t, "without a tag", version(), "0.2.0"+suffix)
	git(t, tree, "tag", "v1.0.0")
	expect(t, "at a tag", version(), "1.0.0")
	writeFile(t, notes, "changed", 0o644)
	expect(t, "with changes", version(), "1.0.0+dirty")
	suffix = commit()
	expect(t, "after a tag", version(), "1.0.0"+suffix)
}
