package tidy

import (
	"go/ast"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// pure folders and packages are deterministic: equal inputs give equal outputs.
var pure = []string{"raft", "base/codec", "base/persistent", "base/resp", "core/api",
	"core/etcdraft", "core/health", "core/host", "core/members", "core/membership", "core/operation",
	"core/replica", "core/search", "core/statemachine", "store", "test/explore", "proof/logmodel",
	"proof/model", "proof/workload"}

var impureImports = []string{"time", "os", "net", "sync", "sync/atomic", "context", "log",
	"log/slog", "math/rand", "crypto/rand", "runtime", "unsafe"}

// anyOrder begins the comment above a range over a map, and is followed by the reason why the
// order does not matter.
const anyOrder = "Any order will do: "

func TestPurity(t *testing.T) {
	packages := map[string][]*ast.File{} // by directory
	for _, s := range sources(t) {
		if s.test || !within(s.room, pure) {
			continue
		}
		dir := "./" + filepath.Dir(s.path)
		packages[dir] = append(packages[dir], s.file)
		for _, path := range imports(s) {
			if slices.Contains(impureImports, path) {
				t.Errorf("%s imports %s: %s is deterministic", s.path, path, s.room)
			}
		}
	}
	dirs := slices.Sorted(maps.Keys(packages))
	compiled := newImporter(t, dirs)
	for _, dir := range dirs {
		for _, finding := range findImpurities(compiled, packages[dir]) {
			t.Errorf("%s: %s", finding.at, finding.cause)
		}
	}
}

// TestPurityFindsMapsOfOtherFiles runs the check on a package with marked faults.
func TestPurityFindsMapsOfOtherFiles(t *testing.T) {
	var files []*ast.File
	var want, got []string
	paths, _ := filepath.Glob("testdata/impure/*.go")
	for _, path := range paths {
		files = append(files, parseFile(t, path))
		for _, line := range readLines(t, path) {
			if strings.HasSuffix(line, "// impure") {
				want = append(want, line)
			}
		}
	}
	compiled := newImporter(t, []string{"./test/tidy/testdata/impure"})
	for _, finding := range findImpurities(compiled, files) {
		got = append(got, readLines(t, finding.at.Filename)[finding.at.Line-1])
	}
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("the check finds\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// newImporter returns an importer of the compiled dependencies of the packages in some directories.
func newImporter(t *testing.T, dirs []string) types.Importer {
	list := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}")
	list.Args = append(list.Args, dirs...)
	list.Dir = root
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list -export: %v", err)
	}
	exports := map[string]string{}
	for line := range strings.SplitSeq(string(out), "\n") {
		path, file, _ := strings.Cut(line, " ")
		exports[path] = file
	}
	return importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
}

type impurity struct {
	at    token.Position
	cause string
}

// findImpurities returns the code of a package that may behave differently from run to run.
func findImpurities(compiled types.Importer, files []*ast.File) (found []impurity) {
	// Files with opposite build constraints declare the same names, so errors are expected. A range
	// that they leave without a type is reported.
	config := types.Config{Importer: compiled, Error: func(error) {}}
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
	_, _ = config.Check("", fset, files, info)
	for _, file := range files {
		var sorted ast.Node // the argument of the last orderless call
		for n := range ast.Preorder(file) {
			if isCallOf(n, orderless) {
				sorted = n.(*ast.CallExpr).Args[0]
			}
			if cause := describeImpurity(n, file, info); cause != "" && n != sorted {
				found = append(found, impurity{fset.Position(n.Pos()), cause})
			}
		}
	}
	return found
}

// describeImpurity returns what is wrong with a node of a deterministic package, or "".
func describeImpurity(n ast.Node, file *ast.File, info *types.Info) string {
	const mapOrder = "the order of a map differs from run to run; use " +
		"slices.Sorted(maps.Keys(…)), or give a reason above the line: // " + anyOrder + "…"
	switch n := n.(type) {
	case *ast.GoStmt:
		return "a deterministic package starts no goroutine"
	case *ast.SelectStmt, *ast.ChanType, *ast.SendStmt:
		return "a deterministic package uses no channel"
	case *ast.BasicLit:
		if n.Kind == token.STRING && strings.Contains(n.Value, "%p") {
			return "%p prints an address, which differs from run to run"
		}
	case *ast.RangeStmt:
		if info.TypeOf(n.X) == nil {
			return "the type of this range is unknown; does the package compile?"
		}
		if isMap(info.TypeOf(n.X)) && !allowsAnyOrder(n, file) {
			return mapOrder
		}
	case *ast.CallExpr:
		if isCallOf(n, mapIterators) && !allowsAnyOrder(n, file) {
			return mapOrder
		}
	}
	return ""
}

// isMap reports whether a type is a map, or a type parameter that only maps satisfy.
func isMap(t types.Type) bool {
	switch t := t.Underlying().(type) {
	case *types.Map:
		return true
	case *types.Interface:
		return slices.ContainsFunc(slices.Collect(t.EmbeddedTypes()), isMap)
	case *types.Union:
		return isMap(t.Term(0).Type())
	}
	return false
}

var (
	mapIterators = []string{"maps.All", "maps.Keys", "maps.Values"}
	// orderless are the functions whose result does not depend on the order of their first argument.
	orderless = []string{"slices.Sorted", "slices.SortedFunc", "maps.Collect"}
)

func isCallOf(n ast.Node, functions []string) bool {
	call, isCall := n.(*ast.CallExpr)
	return isCall && slices.Contains(functions, types.ExprString(call.Fun))
}

func allowsAnyOrder(n ast.Node, file *ast.File) bool {
	line := fset.Position(n.Pos()).Line
	return slices.ContainsFunc(file.Comments, func(c *ast.CommentGroup) bool {
		return fset.Position(c.End()).Line == line-1 && strings.Contains(c.Text(), anyOrder)
	})
}
