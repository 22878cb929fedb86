package tidy

import (
	"go/ast"
	"testing"
)

// TestNoPathIsAPattern checks that only constant strings reach filepath.Glob. In a directory such
// as shop[2], it would find the files of shop2. Tests choose their own paths, and are exempt.
func TestNoPathIsAPattern(t *testing.T) {
	for _, s := range sources(t) {
		// The first package supports tests, and the others list /proc by process ID.
		if s.test || within(s.room, []string{"test/e2e", "testkit/proc", "bench/load", "base/process"}) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			call, isCall := n.(*ast.CallExpr)
			if !isCall || qualifiedName(call.Fun) != "filepath.Glob" {
				return true
			}
			if _, isConstant := call.Args[0].(*ast.BasicLit); !isConstant {
				t.Errorf("%s: a path is taken for a pattern: use fs.Glob(os.DirFS(dir), pattern)",
					fset.Position(call.Pos()))
			}
			return true
		})
	}
}
