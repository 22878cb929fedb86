//go:build lint

package tidy

import (
	"go/ast"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// named matches `package.Function`, `file.go: function` and `Type.Method` in documentation.
var named = regexp.MustCompile("`([a-zA-Z/0-9_]+\\.go): ?([A-Za-z0-9_.]+)`")

// TestDocsNameWhatExists checks that a function exists that a document names beside its file.
func TestDocsNameWhatExists(t *testing.T) {
	functions := declarations(t)
	checked := 0
	for _, doc := range documents(t) {
		for i, line := range readLines(t, doc) {
			for _, m := range named.FindAllStringSubmatch(line, -1) {
				checked++
				if !slices.Contains(functions[filepath.FromSlash(m[1])], m[2]) {
					t.Errorf("%s:%d names %s in %s, which does not exist", doc, i+1, m[2], m[1])
				}
			}
		}
	}
	if checked < 20 {
		t.Errorf("only %d functions are named in the documentation: the pattern no longer matches",
			checked)
	}
}

// namedInComment matches a Go file in a comment, and the function after it, if there is one.
var namedInComment = regexp.MustCompile(`([\w/]+\.go)\b(?::\s(\w+)[,)])?`)

// TestPackageDocsNameWhatExists checks the paths in package comments, and the functions that they
// name as (file.go: function). A path begins in the package's directory, or else in the root.
func TestPackageDocsNameWhatExists(t *testing.T) {
	functions := declarations(t)
	checked := 0
	for _, s := range sources(t) {
		for _, m := range namedInComment.FindAllStringSubmatch(s.file.Doc.Text(), -1) {
			file, function := filepath.FromSlash(m[1]), m[2]
			if function == "" && filepath.Base(file) == file {
				continue // a bare name may mean the files of other packages
			}
			declared, exists := functions[filepath.Join(filepath.Dir(s.path), file)]
			if !exists {
				declared, exists = functions[file]
			}
			if !exists {
				t.Errorf("%s names the file %s, which does not exist", s.path, file)
			} else if function != "" {
				checked++
				if !slices.Contains(declared, function) {
					t.Errorf("%s names %s in %s, which does not exist", s.path, function, file)
				}
			}
		}
	}
	if checked < 100 {
		t.Errorf("only %d functions are named in package comments: the pattern no longer matches",
			checked)
	}
}

// declarations returns the names of the functions and types of each Go file, by its path.
func declarations(t *testing.T) map[string][]string {
	t.Helper()
	functions := map[string][]string{}
	for _, s := range sources(t) {
		functions[s.path] = nil
		for _, d := range s.file.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				functions[s.path] = append(functions[s.path], d.Name.Name)
			case *ast.GenDecl:
				for _, spec := range d.Specs {
					if typ, ok := spec.(*ast.TypeSpec); ok {
						functions[s.path] = append(functions[s.path], typ.Name.Name)
					}
				}
			}
		}
	}
	return functions
}

func documents(t *testing.T) (paths []string) {
	t.Helper()
	for _, pattern := range []string{
		"*.md", "docs/*.md", "docs/*/*.md", "internal/proof/*/README.md", "test/*/README.md",
		"internal/proof/torture/*/README.md", "internal/proof/README.md",
		"internal/storage/README.md", "bench/*.md",
	} {
		found, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, found...)
	}
	return paths
}
