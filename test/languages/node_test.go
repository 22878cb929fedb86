package languages

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const (
	nodeSources = "../../clients/node"
	// nodeWorkers is the place of testdata/node in the copy of the package, as in `make node`.
	nodeWorkers = "test/languages"
)

// nodeBuild is the copy of the Node.js package that the tests of this process share.
var nodeBuild struct {
	once sync.Once
	dir  string
	err  error
}

// nodePackage returns the directory of the built Node.js package, with its node_modules and its
// tests. A program below it can import "drystone". It is a copy, so that a build in the checkout
// cannot disturb a test.
func nodePackage(t *testing.T) string {
	t.Helper()
	slow.Needs(t, "node", "npm")
	nodeBuild.once.Do(func() {
		nodeBuild.dir, nodeBuild.err = os.MkdirTemp("", "drystone-node-")
		if nodeBuild.err == nil {
			nodeBuild.err = buildNodePackage(nodeBuild.dir)
		}
	})
	must(t, nodeBuild.err)
	return nodeBuild.dir
}

// startNode starts a program of testdata/node.
func startNode(t *testing.T, env []string, program string, args ...string) *worker {
	t.Helper()
	command := exec.Command("node", filepath.Join(nodePackage(t), nodeWorkers, program))
	command.Args = append(command.Args, args...)
	command.Env = append(os.Environ(), env...)
	return startProcess(t, command)
}

// removeNodePackage deletes the directory of nodePackage, if a test has asked for it.
func removeNodePackage() error { return os.RemoveAll(nodeBuild.dir) }

func buildNodePackage(dir string) error {
	if err := copyNodeSources(dir); err != nil {
		return err
	}
	if err := os.CopyFS(filepath.Join(dir, nodeWorkers), os.DirFS("testdata/node")); err != nil {
		return err
	}
	return buildNodeSources(dir)
}

// buildNodeSources installs the tools of the package in dir, and builds it there.
func buildNodeSources(dir string) error {
	for _, args := range [][]string{
		{"ci", "--include=dev", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"},
		{"run", "build"},
	} {
		command := exec.Command("npm", args...)
		command.Dir = dir
		if output, err := command.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", command, err, output)
		}
	}
	return nil
}

// copyNodeSources copies clients/node to dir, without the output of npm and of the build.
// Because the test's own process reads the sources, Go's cache of results notices their changes.
func copyNodeSources(dir string) error {
	sources := os.DirFS(nodeSources)
	return fs.WalkDir(sources, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case path == "node_modules" || path == "dist":
			return fs.SkipDir
		case entry.IsDir():
			return os.MkdirAll(filepath.Join(dir, path), 0o755)
		}
		data, err := fs.ReadFile(sources, path)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, path), data, 0o644)
	})
}
