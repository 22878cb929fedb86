package tidy

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestTransitiveImports checks what layers cannot: that a package does not link another one through
// any chain of imports. A ban on an internal package covers those below it.
func TestTransitiveImports(t *testing.T) {
	slow.Long(t)
	const internal = module + "internal/"
	for pkg, banned := range map[string][]string{
		".":                              {internal + "store"},
		"./drystonetest":                 {internal + "store"},
		"./internal/command/cli":         {internal + "command/dev"},
		"./internal/gateway":             {"net/http", internal + "store"},
		"./internal/protocol/web":        {internal + "store"},
		"./internal/store/...":           {"net", internal + "gateway"},
		"./internal/service/application": {"net/http", internal + "gateway"},
	} {
		list := exec.Command("go", "list", "-deps", pkg)
		list.Dir = root
		out, err := list.Output()
		deps := strings.Fields(string(out))
		if err != nil || len(deps) == 0 {
			t.Fatalf("go list -deps %s: %v", pkg, err)
		}
		for _, path := range banned {
			if slices.ContainsFunc(deps, func(dep string) bool {
				return dep == path || strings.HasPrefix(path, internal) && within(dep, []string{path})
			}) {
				t.Errorf("%s depends on %s", pkg, path)
			}
		}
	}
}

// TestClientModules checks which modules a program gets with package client, through any chain of
// imports and on any system (docs/adr/0008-modules.md).
func TestClientModules(t *testing.T) {
	slow.Long(t)
	allowed := []string{strings.TrimSuffix(module, "/"), "golang.org/x/sys", "golang.org/x/text"}
	for _, system := range []string{"linux", "darwin", "windows"} {
		list := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", "./client")
		list.Dir = root
		list.Env = append(list.Environ(), "GOOS="+system)
		out, err := list.Output()
		if err != nil || len(out) == 0 {
			t.Fatalf("go list -deps ./client for %s: %v", system, err)
		}
		for _, path := range slices.Compact(strings.Fields(string(out))) {
			if !slices.Contains(allowed, path) {
				t.Errorf("on %s, client depends on the module %s", system, path)
			}
		}
	}
}
