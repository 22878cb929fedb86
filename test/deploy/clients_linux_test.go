package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// clientPackage returns the path of the one file of `make dist` that matches the pattern.
func clientPackage(t *testing.T, pattern string) string {
	t.Helper()
	paths, err := filepath.Glob(releaseFile(t, pattern))
	must(t, err)
	if len(paths) != 1 {
		t.Fatalf("make dist has written %q for %s, want one file", paths, pattern)
	}
	name := filepath.Base(paths[0])
	if !strings.Contains(readFile(t, releaseTree(t), "dist/SHA256SUMS"), "  "+name+"\n") {
		t.Errorf("SHA256SUMS lacks %s", name)
	}
	return paths[0]
}

func TestWheel(t *testing.T) {
	slow.Nightly(t)
	const python = "/usr/bin/python3"
	slow.Needs(t, python)
	for _, module := range []string{"pip", "setuptools", "wheel"} {
		if exec.Command(python, "-I", "-c", "import "+module).Run() != nil {
			slow.Lacks(t, "python3-"+module)
		}
	}
	t.Parallel()
	tree, dir := releaseTree(t), t.TempDir()
	run(t, dir, python, "-I", "-m", "pip", "install", "--no-index", "--no-compile", "--target=.",
		clientPackage(t, "drystone-*-py3-none-any.whl"))
	for _, name := range []string{"drystone", "drystone_django"} {
		run(t, dir, "diff", "--recursive", filepath.Join(tree, "clients/python/src", name), name)
	}
	// Since version 77, setuptools puts the licence into a subdirectory.
	licence := run(t, dir, "find", ".", "-path", "*.dist-info/*", "-name", "LICENSE")
	expect(t, "the licence", readFile(t, dir, licence), readFile(t, tree, "LICENSE"))
}

func TestGem(t *testing.T) {
	slow.Nightly(t)
	slow.Needs(t, "/usr/bin/gem", "/usr/bin/sidekiq")
	t.Parallel()
	tree, dir := releaseTree(t), t.TempDir()
	home := "GEM_HOME=" + dir
	run(t, dir, "env", home, "/usr/bin/gem", "install", "--norc", "--local", "--no-document",
		clientPackage(t, "drystone-sidekiq-*.gem"))
	fetcher := run(t, dir, "env", home, "/usr/bin/ruby", "-e",
		`require "drystone/sidekiq"; puts Object.const_source_location(:LeaseFetch).first`)
	installed, err := os.ReadFile(fetcher)
	must(t, err)
	expect(t, "the fetcher", string(installed), readFile(t, tree, "clients/sidekiq/lease_fetch.rb"))
	expect(t, "the licence", readFile(t, filepath.Dir(fetcher), "../LICENSE"),
		readFile(t, tree, "LICENSE"))
}

// TestInstallNodeFromTarball in test/languages runs programs with such a package.
func TestNpmPackage(t *testing.T) {
	slow.Nightly(t)
	slow.Needs(t, "node", "npm")
	t.Parallel()
	tree, dir := releaseTree(t), t.TempDir()
	run(t, dir, "npm", "install", "--prefix=.", "--offline", "--no-audit", "--no-fund",
		clientPackage(t, "drystone-*.tgz"))
	expect(t, "the type of Queue", run(t, dir, "node", "-p", `typeof require("drystone").Queue`),
		"function")
	installed := filepath.Join(dir, "node_modules/drystone")
	if strings.Contains(readFile(t, installed, "package.json"), `"scripts"`) {
		t.Error("the package has scripts, of which npm warns")
	}
	expect(t, "the files", run(t, installed, "env", "LC_ALL=C", "ls"),
		"LICENSE\nREADME.md\ndist\npackage.json")
	expect(t, "the licence", readFile(t, installed, "LICENSE"), readFile(t, tree, "LICENSE"))
}
