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
