package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

const program = "./cmd/drystone"

// contents has the files from which the archives, packages and images are made.
type contents struct {
	binaries    map[string][]byte // by architecture
	pages       map[string]string // man pages, by file name
	completions map[string][]byte // by shell
	notices     []byte            // the licences of the code that is linked into the binaries
	sources     map[string][]byte // files of the tree, by path
}

// collectContents compiles the program into dir, and gathers the files that go with it.
func (r *release) collectContents(dir string, archs []string) (*contents, error) {
	c := &contents{binaries: map[string][]byte{}, completions: map[string][]byte{}}
	for _, arch := range archs {
		path, err := r.compile(dir, "linux", arch)
		if err != nil {
			return nil, err
		}
		if c.binaries[arch], err = os.ReadFile(path); err != nil {
			return nil, err
		}
	}
	native, err := r.compile(dir, runtime.GOOS, runtime.GOARCH)
	if err != nil {
		return nil, err
	}
	if err := c.generateHelp(native); err != nil {
		return nil, err
	}
	if c.notices, err = r.collectNotices(); err != nil {
		return nil, err
	}
	c.sources, err = r.readSources("LICENSE", "README.md", "CHANGELOG.md", "deploy/*.*",
		"deploy/chart/*.*", "deploy/chart/templates/*",
		"docs/*.md", "docs/*/*.md", "tools/dist/debian/*")
	return c, err
}

// goCommand returns a go command for a platform. It overrides the user's settings that would change
// the binary. Except for GOEXPERIMENT, it sets explicit values, because an empty variable does not
// override a setting from `go env -w`.
func (r *release) goCommand(goos, arch string, args ...string) *exec.Cmd {
	c := exec.Command("go", args...)
	c.Dir = r.root
	c.Env = append(c.Environ(), "GOOS="+goos, "GOARCH="+arch, "CGO_ENABLED=0", "GOAMD64=v1",
		"GOARM64=v8.0", "GOFLAGS=-mod=readonly", "GOWORK=off", "GOFIPS140=off", "GOEXPERIMENT=")
	return c
}

// compile builds a static binary in dir unless it is there already, and returns its path. Go's own
// VCS stamp is off, because it changes with untracked files.
func (r *release) compile(dir, goos, arch string) (string, error) {
	path := filepath.Join(dir, "drystone-"+goos+"-"+arch)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	_, err := output(r.goCommand(goos, arch, "build", "-trimpath", "-buildvcs=false",
		"-ldflags=-s -w -X main.version="+r.version, "-o", path, program))
	return path, err
}

// generateHelp runs the binary to get its man pages and completion scripts.
func (c *contents) generateHelp(binary string) error {
	run := func(args ...string) ([]byte, error) {
		command := exec.Command(binary, args...)
		command.Env = []string{} // without the user's DRYSTONE_ variables
		return output(command)
	}
	pages, err := run("__manual")
	if err != nil {
		return err
	}
	for _, shell := range []string{"bash", "fish", "zsh"} {
		if c.completions[shell], err = run("completion", shell); err != nil {
			return err
		}
	}
	return json.Unmarshal(pages, &c.pages)
}

// readSources reads the files of the tree that match the patterns.
func (r *release) readSources(patterns ...string) (map[string][]byte, error) {
	tree, sources := os.DirFS(r.root), map[string][]byte{}
	for _, pattern := range patterns {
		paths, _ := fs.Glob(tree, pattern)
		if len(paths) == 0 {
			return nil, fmt.Errorf("%s has no file %s", r.root, pattern)
		}
		for _, path := range paths {
			// Leave out tests, and an editor's backups.
			if !shipped.MatchString(path) || strings.Contains(path, "_test.") {
				continue
			}
			var err error
			if sources[path], err = fs.ReadFile(tree, path); err != nil {
				return nil, err
			}
		}
	}
	return sources, nil
}

var (
	shipped = regexp.MustCompile(
		`(^|/)[\w-]+(\.(md|service|toml|ya?ml|(schema\.)?json|cfg|conf|sh|tpl|txt))?$`)
	licenceFile = regexp.MustCompile(`(?i)^(LICEN[CS]E|COPYING|NOTICE|PATENTS)(\.(md|txt))?$`)
)

// collectNotices returns the licence files of Go and of each module that is linked for any of the
// architectures. It returns an error if a module has no licence file.
func (r *release) collectNotices() ([]byte, error) {
	const format = `{{if .Standard}}Go{{"\t"}}{{.Root}}{{else if not .Module.Main}}` +
		`{{.Module.Path}} {{.Module.Version}}{{"\t"}}{{.Module.Dir}}{{end}}`
	dirs := map[string]string{}
	for _, arch := range architectures {
		list, err := output(r.goCommand("linux", arch, "list", "-deps", "-f", format, program))
		if err != nil {
			return nil, err
		}
		for line := range strings.SplitSeq(string(list), "\n") {
			if module, dir, ok := strings.Cut(line, "\t"); ok {
				dirs[module] = dir
			}
		}
	}
	notices := []byte("The drystone binary includes the following software.\n")
	for _, module := range slices.Sorted(maps.Keys(dirs)) {
		entries, err := os.ReadDir(dirs[module])
		if err != nil {
			return nil, err
		}
		entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool {
			return !licenceFile.MatchString(e.Name())
		})
		if len(entries) == 0 {
			return nil, fmt.Errorf("%s has no licence file in %s, so a release cannot include it",
				module, dirs[module])
		}
		for _, e := range entries {
			text, err := os.ReadFile(filepath.Join(dirs[module], e.Name()))
			if err != nil {
				return nil, err
			}
			notices = fmt.Appendf(notices, "\n==== %s: %s ====\n\n%s", module, e.Name(), text)
		}
	}
	return notices, nil
}
