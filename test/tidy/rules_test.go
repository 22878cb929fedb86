package tidy

import (
	"go/ast"
	"go/token"
	"regexp"
	"testing"
)

// versionName matches the fields and constants that hold a cluster version.
var versionName = regexp.MustCompile(`Version$|.Since$`)

func isVersion(e ast.Expr) bool {
	selector, ok := ast.Unparen(e).(*ast.SelectorExpr)
	return ok && versionName.MatchString(selector.Sel.Name)
}

func comparesVersion(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.SwitchStmt:
		return isVersion(node.Tag)
	case *ast.BinaryExpr:
		isComparison := node.Op.Precedence() == token.EQL.Precedence()
		return isComparison && (isVersion(node.X) || isVersion(node.Y))
	}
	return false
}

// TestStoreComparesNoVersions keeps the differences between cluster versions in package rules.
func TestStoreComparesNoVersions(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || !within(s.room, []string{"store"}) || s.room == "store/rules" {
			continue
		}
		for node := range ast.Preorder(s.file) {
			if comparesVersion(node) {
				t.Errorf("%s compares a cluster version: add a field to rules.Rules, and read that instead",
					fset.Position(node.Pos()))
			}
		}
	}
}
