package tidy

import (
	"go/ast"
	"regexp"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// decoders are functions that turn bytes or text into values, by their names.
var decoders = regexp.MustCompile(`^([Dd]ecode|[Pp]arse)([A-Z]|$)`)

// notFuzzed are decoders of what the same process wrote to its own memory.
var notFuzzed = map[string]bool{
	"test/explore.decode": true, // a queue of the search
}

// through has functions that are called through an interface, by their names, and the function
// that makes the value with that interface. A test that calls the second reaches the first.
var through = map[string]string{
	"storage/snapshot.Read": "storage/snapshot.Open", // by io.ReadAll
	"client.parseValue":     "client.parseObject",    // by importTypes
	"client.parseStack":     "client.parseObject",    // by importTypes
	"client.parseHash":      "client.parseObject",    // by importTypes
	"client.parseSet":       "client.parseObject",    // by importTypes
	"client.parseSortedSet": "client.parseObject",    // by importTypes
	"client.parseStream":    "client.parseObject",    // by importTypes
}

// TestEveryDecoderIsFuzzed checks that a Fuzz function of the same package calls each decoder,
// directly or through others. It goes by names only.
func TestEveryDecoderIsFuzzed(t *testing.T) {
	slow.Long(t)
	callers := map[string]map[string]bool{} // package.name → functions that use it
	found := map[string]string{}            // decoder → its package
	targets := map[string][]string{}        // package → its Fuzz functions
	for _, s := range sources(t) {
		if within(s.room, []string{"store"}) { // its packages are fuzzed together, through the machine
			s.room = "store"
		}
		for _, d := range s.file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || f.Body == nil {
				continue
			}
			name := f.Name.Name
			if s.test && strings.HasPrefix(name, "Fuzz") {
				targets[s.room] = append(targets[s.room], name)
			}
			if !s.test && decoders.MatchString(name) && !notFuzzed[s.room+"."+name] {
				found[s.room+"."+name] = s.room
			}
			ast.Inspect(f.Body, func(n ast.Node) bool {
				if name := lastName(exprOf(n)); name != "" {
					key := s.room + "." + name
					if callers[key] == nil {
						callers[key] = map[string]bool{}
					}
					callers[key][s.room+"."+f.Name.Name] = true
				}
				return true
			})
		}
	}
	if len(found) < 20 {
		t.Fatalf("found only %d decoders", len(found))
	}
	for decoder, room := range found {
		seen := map[string]bool{}
		var reached func(name string) bool
		reached = func(name string) bool {
			if seen[name] {
				return false
			}
			seen[name] = true
			if door := through[name]; door != "" && reached(door) {
				return true
			}
			for caller := range callers[name] {
				if strings.HasPrefix(caller, room+".Fuzz") || reached(caller) {
					return true
				}
			}
			return false
		}
		if !reached(decoder) {
			t.Errorf("none of the Fuzz functions %v calls %s", targets[room], decoder)
		}
	}
}

// exprOf is a name that is used, as a call or as a value.
func exprOf(n ast.Node) ast.Expr {
	switch n := n.(type) {
	case *ast.Ident:
		return n
	case *ast.SelectorExpr:
		return n
	}
	return nil
}

func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}
