// Package tidy checks the rules for the code of this repository by a test, so that reviews can be
// about everything else.
//
// The checks of the docs, and the one that links a program, have the build tag lint. `make lint`
// runs them, and `go test ./...` does not: a broken link must not fail the tests.
package tidy

import (
	"bufio"
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../.."

// module is the path that all import paths of this repository begin with.
const module = "github.com/drystone-store/drystone/"

// ranks orders the folders, with "internal/" left out. A package may import those of its own
// folder, and those of a folder with a lower rank.
var ranks = map[string]int{
	"raft": 1, "base": 1, // neither imports anything of ours
	"importclient": 2,

	"client":  3,
	"storage": 4, "outbox": 4,
	"core":  5,
	"store": 6, "service": 6,
	"node":     7,
	"gateway":  8,
	"protocol": 9,
	"command":  10,
	".":        11,
	"proof":    12,

	"drystonetest": 13, "cmd": 13, "testkit": 13,
	"test": 14, "bench": 14, "tools": 14,
	"examples": 15,
}

// public are the packages that other programs, and so the examples, may import.
var public = []string{".", "client", "drystonetest", "drystonetest/storetest", "outbox", "raft"}

// stdlibOnly are raft, and the folders whose code is applied from the log. They import no module
// but golang.org/x/sys (docs/adr/0008-modules.md). TestClientModules has the rule for client.
var stdlibOnly = []string{
	"raft", "base/codec", "base/jsonvalue", "base/persistent", "base/resp", "core/api",
	"core/operation", "core/statemachine", "store", "service",
}

// within reports whether a package is one of some, or below one of them.
func within(room string, some []string) bool {
	return slices.ContainsFunc(some, func(s string) bool { return strings.HasPrefix(room+"/", s+"/") })
}

type source struct {
	path, room string
	test       bool
	file       *ast.File
	lines      []string
}

var fset = token.NewFileSet()

// parsed is the result of sources, once a test has called it. The tests do not run in parallel.
var parsed []source

// sources are all Go files of the repository.
func sources(t *testing.T) (all []source) {
	t.Helper()
	if parsed != nil {
		return parsed
	}
	err := filepath.WalkDir(root, func(path string, d os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := d.Name()
		isIgnored := strings.HasPrefix(name, ".") || name == "testdata" || name == "node_modules"
		if d.IsDir() && path != root && isIgnored {
			return filepath.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(name, ".go") {
			return nil
		}
		rel, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		all = append(all, source{
			path: rel, room: strings.TrimPrefix(filepath.ToSlash(filepath.Dir(rel)), "internal/"),
			test: strings.HasSuffix(name, "_test.go"), file: parseFile(t, path), lines: readLines(t, path),
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(all) < 50 {
		t.Fatalf("found only %d Go files below %s", len(all), root)
	}
	parsed = all
	return all
}

func parseFile(t *testing.T, path string) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(fset, path, nil, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func readLines(t *testing.T, path string) (lines []string) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	s := bufio.NewScanner(f)
	s.Buffer(nil, 1<<20)
	for s.Scan() {
		lines = append(lines, s.Text())
	}
	if err := s.Err(); err != nil {
		t.Fatal(err)
	}
	return lines
}

func imports(s source) (paths []string) {
	for _, i := range s.file.Imports {
		paths = append(paths, strings.Trim(i.Path.Value, `"`))
	}
	return paths
}

func TestLayers(t *testing.T) {
	for _, s := range sources(t) {
		folder, _, _ := strings.Cut(s.room, "/")
		if ranks[folder] == 0 {
			t.Errorf("%s: folder %q has no rank; add it to the table and to ARCHITECTURE.md", s.path, folder)
		}
		if s.test {
			continue
		}
		for _, path := range imports(s) {
			room, ours := strings.CutPrefix(path+"/", module)
			room = cmp.Or(strings.TrimSuffix(strings.TrimPrefix(room, "internal/"), "/"), ".")
			switch other, _, _ := strings.Cut(room, "/"); {
			case ours && folder == "examples" && !slices.Contains(public, room):
				t.Errorf("%s imports %s: an example has what anybody has", s.path, path)
			case ours && other != folder && ranks[other] >= ranks[folder]:
				t.Errorf("%s imports %s: %s is not below %s", s.path, path, other, folder)
			case !ours && strings.Contains(other, ".") && !strings.HasPrefix(path, "golang.org/x/sys/") &&
				within(s.room, stdlibOnly):
				t.Errorf("%s imports %s: %s uses the standard library only", s.path, path, s.room)
			}
		}
	}
}

// TestGenericContainersHaveNoMethods keeps builds short; package persistent explains how.
func TestGenericContainersHaveNoMethods(t *testing.T) {
	generic := regexp.MustCompile(`^func \([^)]*\[`)
	for _, s := range sources(t) {
		if !within(s.room, []string{"base", "core/statemachine", "store/keyspace", "store/execution"}) {
			continue
		}
		for i, line := range s.lines {
			if generic.MatchString(line) {
				t.Errorf("%s:%d: each importer would compile this method of a generic type again: "+
					"make it a function", s.path, i+1)
			}
		}
	}
}
