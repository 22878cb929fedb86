// Command changed lists the tests that are new or changed since a commit, for `make stress`. It
// runs in the root of the repository, and also sees changes that are not committed. Each line has
// the directory of a package, and a pattern for the flag -run.
//
//	changed COMMIT
//
// A test counts as changed if its own source has changed. It also counts if it uses a changed
// declaration of the package's test files, directly or through other declarations. Comments do not
// count.
package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: changed COMMIT")
		os.Exit(2)
	}
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "cannot list the changed tests:", err)
		os.Exit(1)
	}
}

func run(commit string) error {
	dirs, err := listChangedDirs(commit)
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		before, err := readCommitted(commit, dir)
		if err != nil {
			return err
		}
		after, err := readCurrent(dir)
		if err != nil {
			return err
		}
		if tests := findChangedTests(before, after); len(tests) > 0 {
			fmt.Printf("%s ^(%s)$\n", dir, strings.Join(tests, "|"))
		}
	}
	return nil
}

func git(args ...string) (string, error) {
	command := exec.Command("git", args...)
	command.Stderr = os.Stderr
	out, err := command.Output()
	return string(out), err
}

// listChangedDirs returns the directories in which a test file is new or changed.
func listChangedDirs(commit string) (dirs []string, err error) {
	tracked, err := git("diff", "--name-only", commit, "--", "*_test.go")
	if err != nil {
		return nil, err
	}
	untracked, err := git("ls-files", "--others", "--exclude-standard", "--", "*_test.go")
	if err != nil {
		return nil, err
	}
	for file := range strings.FieldsSeq(tracked + untracked) {
		if !strings.Contains(file, "testdata/") {
			dirs = append(dirs, path.Dir(file))
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs), nil
}

func readCommitted(commit, dir string) (declarations, error) {
	all := declarations{}
	files, err := git("ls-tree", "--name-only", commit, dir+"/")
	if err != nil {
		return nil, err
	}
	for file := range strings.FieldsSeq(files) {
		if !strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := git("show", commit+":"+file)
		if err != nil {
			return nil, err
		}
		if err := all.add(file, source); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func readCurrent(dir string) (declarations, error) {
	all := declarations{}
	files, err := fs.Glob(os.DirFS(dir), "*_test.go")
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		source, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			return nil, err
		}
		if err := all.add(file, string(source)); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// declarations holds the top-level declarations of a package's test files, by name. Methods that
// share a name count as one declaration.
type declarations map[string]declaration

type declaration struct {
	text string
	uses []string // all identifiers in the text
}

func (all declarations) add(name, source string) error {
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			all.record(node, node.Name)
		case *ast.TypeSpec:
			all.record(node, node.Name)
		case *ast.ValueSpec:
			all.record(node, node.Names...)
		default:
			return true
		}
		return false
	})
	return nil
}

func (all declarations) record(node ast.Node, names ...*ast.Ident) {
	// The empty FileSet has no source positions, so the printed text does not depend on line breaks.
	// Printing to memory cannot fail.
	var text bytes.Buffer
	_ = printer.Fprint(&text, token.NewFileSet(), node)
	for _, name := range names {
		d := all[name.Name]
		d.text += text.String()
		for child := range ast.Preorder(node) {
			if identifier, ok := child.(*ast.Ident); ok {
				d.uses = append(d.uses, identifier.Name)
			}
		}
		all[name.Name] = d
	}
}

// findChangedTests returns the sorted names of the tests that are new or changed.
func findChangedTests(before, after declarations) (tests []string) {
	for _, name := range slices.Sorted(maps.Keys(after)) {
		isTest := strings.HasPrefix(name, "Test") && name != "TestMain" && name != "TestSample"
		if isTest && hasChanged(name, before, after, map[string]bool{"_": true}) {
			tests = append(tests, name)
		}
	}
	return tests
}

// hasChanged reports whether the named declaration has changed, or any declaration that it uses. It
// skips the names in visited, and adds each name that it examines.
func hasChanged(name string, before, after declarations, visited map[string]bool) bool {
	d, isDeclared := after[name]
	if !isDeclared || visited[name] {
		return false
	}
	visited[name] = true
	return d.text != before[name].text || slices.ContainsFunc(d.uses, func(used string) bool {
		return hasChanged(used, before, after, visited)
	})
}
