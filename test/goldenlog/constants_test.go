package goldenlog

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// appliedFiles matches the code that decides what an entry does, below internal/.
var appliedFiles = strings.Fields(`store/execution/*.go store/keyspace/*.go store/native/*.go
	store/importer/*.go store/redis/*.go store/lua/*.go store/lua/library/*.go
	store/redis/*/*.go store/rules/*.go core/statemachine/meter.go`)

// unpinned matches the constants that name a version or a format, or size only a node's buffers.
var unpinned = regexp.MustCompile(`Since$|Format$|Kept|Shrunk|Chunked|[uU]ndo|` +
	`^(withKeys|forOperators|WatchNeeds|chunkBytes|listForkBytes|radix)$`)

// constants returns a line such as "redis.moveSteps = 16" for each untyped numeric constant, and
// one for each error text.
func constants() (lines []string) {
	for _, pattern := range appliedFiles {
		for _, path := range must(filepath.Glob("../../internal/" + pattern)) {
			if !strings.HasSuffix(path, "_test.go") {
				file := must(parser.ParseFile(token.NewFileSet(), path, nil, 0))
				if strings.HasPrefix(pattern, "store/redis/") { // its packages share one list
					file.Name.Name = "redis"
				}
				lines = slices.Concat(lines, numbersOf(file), errorTextsOf(file))
			}
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

func numbersOf(file *ast.File) (lines []string) {
	for node := range ast.Preorder(file) {
		block, ok := node.(*ast.GenDecl)
		if !ok || block.Tok != token.CONST {
			continue
		}
		for _, spec := range block.Specs {
			spec := spec.(*ast.ValueSpec)
			for i, value := range spec.Values {
				name, text := spec.Names[i].Name, types.ExprString(value)
				if spec.Type == nil && !strings.ContainsAny(text, "\"`") && !unpinned.MatchString(name) {
					lines = append(lines, file.Name.Name+"."+name+" = "+text)
				}
			}
		}
	}
	return lines
}

// errorText matches an error of Redis, or any sentence of Lua's packages.
var errorText = regexp.MustCompile(`^redis "(ERR|WRONGTYPE|NO[A-Z]+) |^(lua|library) ".*\w \w`)

func errorTextsOf(file *ast.File) (lines []string) {
	ast.Inspect(file, func(node ast.Node) bool {
		line := file.Name.Name + " " + strconv.Quote(textOf(node))
		found := errorText.MatchString(line)
		if found {
			lines = append(lines, line)
		}
		return !found
	})
	return lines
}

// textOf returns the string of a literal or a concatenation, with "…" for any other part.
func textOf(node ast.Node) string {
	if sum, ok := node.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
		return textOf(sum.X) + textOf(sum.Y)
	} else if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		return must(strconv.Unquote(literal.Value))
	}
	return "…"
}

func TestReleasedConstantsKeepTheirValues(t *testing.T) {
	slow.Long(t)
	current := constants()
	for _, version := range released(t) {
		for line := range strings.Lines(string(must(os.ReadFile(pathOf(version, "constants"))))) {
			if line = strings.TrimSpace(line); !slices.Contains(current, line) {
				t.Errorf("version %d has %s. Put the change behind the next version. Edit %s "+
					"only if no entry's effect changes, as after a rename", version, line,
					pathOf(version, "constants"))
			}
		}
	}
}
