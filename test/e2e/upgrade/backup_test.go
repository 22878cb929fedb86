package upgrade

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestBackupReleasedDirectory reads times and writes from a directory of release 0.2, which has a
// snapshot and does not name its service.
func TestBackupReleasedDirectory(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	proc.ReleasedData(t, proc.Release02, "native", home)
	identities, _ := filepath.Glob(home + "/*/identity")
	dir := filepath.Dir(identities[0])
	lines := strings.Split(strings.TrimSpace(e2e.WantExit(t, 0, "inspect", dir, "--writes")), "\n")
	last := strings.Fields(lines[len(lines)-1])
	out := e2e.WantExit(t, 0, "restore", dir, "--dir", home+"/restored", "--before", last[1])
	if !strings.Contains(out, "left out index "+last[0]+" ") {
		t.Errorf("restore --before %q prints %s", last, out)
	}
}
