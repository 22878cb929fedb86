package page

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// The script runs the page's api.js against a scripted fetch, which needs no browser.
func TestRequestsGuardTheTokenAndTheirHeaders(t *testing.T) {
	slow.Long(t)
	slow.Needs(t, "node")
	dir := t.TempDir()
	for _, source := range []string{"files", "testdata"} {
		if err := os.CopyFS(dir, os.DirFS(source)); err != nil {
			t.Fatal(err)
		}
	}
	err := os.WriteFile(filepath.Join(dir, "package.json"), []byte(`{"type":"module"}`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	output, err := exec.Command("node", filepath.Join(dir, "guardedcalls.js")).CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}
