package main

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// clientPackage is a client library for another language, which that language's own tool builds.
// The package keeps the version that is written in its sources, so that it matches an installation
// from git.
type clientPackage struct {
	name     string
	needs    string   // the required tools, named in the message if they are missing
	programs []string // the first of these that succeeds with probeArgs builds the package
	dir      string   // the directory of the sources in the tree
	sources  []string // patterns, relative to dir
	output   string   // the pattern of the file that the build writes

	probeArgs []string
	steps     [][]string // the arguments of each run of the program
}

// probeSetuptools fails if setuptools cannot read pyproject.toml, or cannot build a wheel.
const probeSetuptools = `import setuptools.config.pyprojecttoml
setuptools.Distribution().get_command_class("bdist_wheel")`

// probeNode fails if Node.js is too old for the package's build.
const probeNode = `node -e "process.exit(Number(parseInt(process.versions.node) < 26))"`

// clientPackages lists the packages. The wheel and the gem build without a package index. Their
// lists of programs begin with the one in /usr/bin, so that a version manager or a virtual
// environment on the PATH does not change the output. npm downloads the compilers that
// package-lock.json pins, unless its cache has them.
var clientPackages = []clientPackage{{
	name:     "the wheel",
	needs:    "python3 with setuptools 61 or later and wheel",
	programs: []string{"/usr/bin/python3", "python3"},
	dir:      "clients/python",
	sources: []string{"pyproject.toml", "README.md", "src/*/*.py", "src/*/py.typed",
		"src/drystone_django/management/*.py", "src/drystone_django/management/commands/*.py"},
	output:    "drystone-*.whl",
	probeArgs: []string{"-I", "-c", probeSetuptools},
	steps:     [][]string{{"-I", "-c", `import setuptools.build_meta as m; m.build_wheel(".")`}},
}, {
	name:     "the gem",
	needs:    "Ruby's gem",
	programs: []string{"/usr/bin/gem", "gem"},
	dir:      "clients",
	sources: []string{"drystone-sidekiq.gemspec", "sidekiq/README.md", "sidekiq/*.rb",
		"sidekiq/drystone/*.rb"},
	output:    "drystone-sidekiq-*.gem",
	probeArgs: []string{"--version"},
	steps:     [][]string{{"build", "--norc", "drystone-sidekiq.gemspec"}},
}, {
	name:     "the npm package",
	needs:    "Node.js 26 with npm",
	programs: []string{"npm"},
	dir:      "clients/node",
	sources: []string{"package.json", "package-lock.json", "README.md", "tsconfig*.json",
		"scripts/*.ts", "src/*.ts", "src/*/*.ts"},
	output:    "drystone-*.tgz",
	probeArgs: []string{"exec", "--offline", "--call", probeNode},
	steps: [][]string{
		{"ci", "--include=dev", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"},
		{"run", "build"},
		{"pkg", "delete", "scripts"}, // npm would warn of "prepare" at each installation.
		{"pack"},
	},
}}

// packClients returns the client packages by file name. It stages their sources below scratch, and
// prints one line with the packages whose tools are not installed.
func (r *release) packClients(scratch string) (map[string][]byte, error) {
	outputs := map[string][]byte{}
	var omitted []string
	for _, p := range clientPackages {
		program := p.findProgram()
		if program == "" {
			omitted = append(omitted, p.name+", which needs "+p.needs)
			continue
		}
		path, err := r.buildClient(filepath.Join(scratch, filepath.Base(p.dir)), p, program)
		if err != nil {
			return nil, fmt.Errorf("build %s: %w", p.name, err)
		}
		if outputs[filepath.Base(path)], err = os.ReadFile(path); err != nil {
			return nil, err
		}
	}
	if len(omitted) > 0 {
		fmt.Fprintf(os.Stderr, "dist: left out %s.\n", strings.Join(omitted, ", and "))
	}
	return outputs, nil
}

// findProgram returns the program that can build the package, or "" if none is installed.
func (p clientPackage) findProgram() string {
	for _, program := range p.programs {
		if exec.Command(program, p.probeArgs...).Run() == nil {
			return program
		}
	}
	return ""
}

// buildClient builds a package in dir, and returns the path of its file. The build tools write
// beside the sources, so it first copies the sources to dir.
func (r *release) buildClient(dir string, p clientPackage, program string) (string, error) {
	if err := stageFiles(dir, r.root, "LICENSE"); err != nil {
		return "", err
	}
	if err := stageFiles(dir, filepath.Join(r.root, p.dir), p.sources...); err != nil {
		return "", err
	}
	for _, args := range p.steps {
		// Set the umask, because a package records the modes of the files that its build creates.
		c := exec.Command("sh", "-c", `umask 022 && exec "$@"`, "sh", program)
		c.Args = append(c.Args, args...)
		c.Dir = dir
		c.Env = append(c.Environ(), fmt.Sprintf("SOURCE_DATE_EPOCH=%d", r.time.Unix()))
		if _, err := output(c); err != nil {
			return "", err
		}
	}
	names, _ := fs.Glob(os.DirFS(dir), p.output) // the pattern is a constant
	if len(names) != 1 {
		return "", fmt.Errorf("%s wrote %d files that match %s, want 1", program, len(names), p.output)
	}
	return filepath.Join(dir, names[0]), nil
}

// stageFiles copies the files of source that match the patterns into dir. The copies have the mode
// 0644, whatever the umask is.
func stageFiles(dir, source string, patterns ...string) error {
	for _, pattern := range patterns {
		names, _ := fs.Glob(os.DirFS(source), pattern)
		if len(names) == 0 {
			return fmt.Errorf("%s has no file %s", source, pattern)
		}
		for _, name := range names {
			data, err := os.ReadFile(filepath.Join(source, name))
			if err != nil {
				return err
			}
			path := filepath.Join(dir, name)
			if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
				return err
			}
			if err := os.WriteFile(path, data, 0o600); err != nil {
				return err
			}
			if err := os.Chmod(path, 0o644); err != nil {
				return err
			}
		}
	}
	return nil
}
