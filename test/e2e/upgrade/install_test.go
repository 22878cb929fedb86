package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const modulePath = "github.com/drystone-store/drystone"

// TestInstall follows install.md and client.md of docs/start outside the checkout. It installs
// drystone from a git URL, starts `drystone dev`, and runs the client program in a module of its
// own.
func TestInstall(t *testing.T) {
	slow.Nightly(t)
	slow.Needs(t, "git")
	t.Parallel()
	home := t.TempDir()
	repository := makeRepository(t)
	base := proc.FreeBase(t, 3)
	var pages []byte
	for _, name := range []string{"docs/start/install.md", "docs/start/client.md"} {
		page, err := os.ReadFile(filepath.Join(moduleRoot(t), name))
		if err != nil {
			t.Fatal(err)
		}
		pages = append(pages, page...)
	}
	text := strings.NewReplacer(
		"https://git.example.com/drystone.git", "file://"+repository,
		"127.0.0.1:12380", proc.Loopback(base+1),
	).Replace(string(pages))
	env := installEnvironment(t, home)

	install, found := strings.CutSuffix(commands(t, text, "## Without a clone"), "drystone dev\n")
	if !found {
		t.Fatalf("the page installs, and does not start `drystone dev`: %s", install)
	}
	runShell(t, home, env, install)
	proc.StartDev(t, filepath.Join(home, "go/bin/drystone"), home, "--base-port", strconv.Itoa(base))

	source := regexp.MustCompile("(?s)```go\n(package main\n.*?)```").FindStringSubmatch(text)
	if source == nil {
		t.Fatal("docs/start/client.md has no program")
	}
	if err := os.WriteFile(filepath.Join(home, "main.go"), []byte(source[1]), 0o600); err != nil {
		t.Fatal(err)
	}
	// The reader saves the program in the directory that the page's commands create.
	script := strings.Replace(commands(t, text, "## A first program"), "go run .",
		"mv ../main.go .\ngo run .", 1)
	// The program needs the exported variables, too.
	exports := regexp.MustCompile(`(?m)^export .*\n`).FindString(install)
	out := runShell(t, home, env, exports+script)
	if !strings.HasSuffix(out, "\nresizing anna.jpg\nresizing ben.jpg\n") {
		t.Errorf("the program of docs/start/client.md printed %s", out)
	}
}

// makeRepository makes a git repository of this tree as it is, committed or not. Its commit has a
// fixed date: an equal tree is an equal version, which the go tool compiles once.
func makeRepository(t *testing.T) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "drystone.git")
	root := moduleRoot(t)
	for _, args := range [][]string{
		{"init", "--quiet", "--bare", "--initial-branch", "main", path},
		{"--git-dir", path, "--work-tree", root, "add", "--all", "."},
		{"--git-dir", path, "--work-tree", root, "commit", "--quiet", "--message", "this tree"},
	} {
		c := exec.Command("git", args...)
		c.Dir = root
		c.Env = []string{
			"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_SYSTEM=/dev/null",
			"GIT_AUTHOR_NAME=test", "GIT_AUTHOR_EMAIL=test@example.com",
			"GIT_COMMITTER_NAME=test", "GIT_COMMITTER_EMAIL=test@example.com",
			"GIT_AUTHOR_DATE=2026-01-01T00:00:00Z", "GIT_COMMITTER_DATE=2026-01-01T00:00:00Z",
		}
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
	}
	return path
}

// installEnvironment returns the environment of a user with an empty home directory. Settings of
// git and Go, and downloads, go there. Modules that this machine has are not downloaded again.
func installEnvironment(t *testing.T, home string) []string {
	t.Helper()
	out, err := exec.Command("go", "env", "GOMODCACHE", "GOCACHE", "GOPROXY").Output()
	if err != nil {
		t.Fatal(err)
	}
	known := strings.Split(string(out), "\n")
	return []string{
		"HOME=" + home, "PATH=" + filepath.Join(home, "go/bin") + ":" + os.Getenv("PATH"),
		"GIT_CONFIG_GLOBAL=" + filepath.Join(home, ".gitconfig"), "GIT_CONFIG_SYSTEM=/dev/null",
		"GOCACHE=" + known[1], "GOPROXY=file://" + known[0] + "/cache/download," + known[2],
		"GOSUMDB=off", "GOTOOLCHAIN=local",
		// Without its paths a package is compiled once for all directories that it is installed from.
		"GOFLAGS=-modcacherw -trimpath -ldflags=-w",
		"GOGC=400", // shortens the build
	}
}

// commands returns the shell commands between a heading and the next one.
func commands(t *testing.T, text, heading string) (script string) {
	t.Helper()
	_, section, found := strings.Cut(text, "\n"+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for line := range strings.Lines(section) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			script += command
		}
	}
	if !found || script == "" {
		t.Fatalf("there are no commands under %q", heading)
	}
	return script
}

func runShell(t *testing.T, dir string, env []string, script string) (out string) {
	t.Helper()
	c := exec.CommandContext(t.Context(), "sh", "-e")
	c.Dir, c.Env, c.Stdin = dir, env, strings.NewReader(script)
	text, err := c.CombinedOutput()
	if err != nil {
		t.Fatalf("%s%v\n%s", script, err, text)
	}
	return string(text)
}

func moduleRoot(t *testing.T) string {
	t.Helper()
	out, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Dir(strings.TrimSpace(string(out)))
}

// TestModulePath: `make module` gives the whole tree another path. Every import still leads to a
// package, and no file keeps the old path.
func TestModulePath(t *testing.T) {
	slow.Nightly(t)
	slow.Needs(t, "git", "make")
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "drystone")
	clone := exec.Command("git", "clone", "--quiet", makeRepository(t), dir)
	if out, err := clone.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	runShell(t, dir, os.Environ(), `make module MODULE=example.com/me/stones
go list -deps -test ./... $(grep -o '\./test/.*' go.mod)
test -z "$(gofmt -l .)"
! grep -rI --exclude-dir=.git `+modulePath+" .\n")
}
