package tidy

import (
	"go/ast"
	"regexp"
	"testing"
)

// dialing matches the names that open a connection, or build or use an HTTP client.
var dialing = regexp.MustCompile(`^((net|tls)\.Dial\w*|` +
	`http\.(Client|Transport|DefaultClient|DefaultTransport|Get|Head|Post|PostForm))$`)

// mayDial matches the files that may use these names: the peer dialer, the HTTP clients, the public
// client, the examples, and the tools for tests and benchmarks.
var mayDial = regexp.MustCompile(
	`^(internal/node/transport/dialer\.go|` +
		`(bench|client|examples|test|` +
		`internal/(node/httpclient|node/proxy|proof|testkit|command/bench))/.*)$`)

// commandPackages matches the packages that implement commands.
var commandPackages = regexp.MustCompile(`^(command(/(cli|dev|\w+cmd))?|cmd/.*)$`)

// TestOneDialer checks that connections are opened in one place for peers and in one for HTTP, so
// that a setting such as TLS cannot miss a caller.
func TestOneDialer(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || mayDial.MatchString(s.path) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.StarExpr: // a field or parameter may hold a client from package httpclient
				return qualifiedName(n.X) != "http.Client"
			case *ast.SelectorExpr:
				name := qualifiedName(n)
				if dialing.MatchString(name) {
					t.Errorf("%s: %s: use package httpclient, or the dialer of package transport",
						fset.Position(n.Pos()), name)
				}
				commandLine := commandPackages.MatchString(s.room)
				if name == "client.Options" && commandLine && s.path != "internal/command/cli/client.go" {
					t.Errorf("%s: client.Options: use cli.ClientOptions", fset.Position(n.Pos()))
				}
			}
			return true
		})
	}
}

// qualifiedName returns "package.Name" for such an expression, and "" for any other.
func qualifiedName(e ast.Expr) string {
	if selector, ok := e.(*ast.SelectorExpr); ok {
		if pkg, ok := selector.X.(*ast.Ident); ok {
			return pkg.Name + "." + selector.Sel.Name
		}
	}
	return ""
}
