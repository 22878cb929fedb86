package upgrade

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestExportReleased exports the directories and backups that the releases wrote, and compares them
// with the data that each release reported.
func TestExportReleased(t *testing.T) {
	t.Parallel()
	check := func(dir string, source ...string) string {
		export := e2e.WantExit(t, 0, append([]string{"export"}, source...)...)
		want := readExpected(t, dir)
		keys, stacks := e2e.ExportedData(t, export)
		for name, key := range want.Keys {
			if value, found := keys[name]; !found || value != string(key.Value) {
				t.Errorf("%q: the key %q is %q, want %q", source, name, value, key.Value)
			}
		}
		for _, lease := range want.Leases {
			stacks[lease.Stack]--
		}
		for _, due := range want.Due { // each has a lease too
			stacks[due.Stack]--
		}
		for name, items := range want.Stacks {
			if size, found := stacks[name]; !found || size != items.Size {
				t.Errorf("%q: the stack %q has %d items, want %d", source, name, size, items.Size)
			}
		}
		return export
	}
	for _, release := range []string{proc.Release01, proc.Release02, proc.Release03} {
		dir := t.TempDir()
		proc.ReleasedData(t, release, "native", dir)
		check(dir, filepath.Join(dir, "node-1"))
	}
	dir := t.TempDir()
	proc.ReleasedBackups(t, proc.Release03, dir)
	check(dir, filepath.Join(dir, "file.backup"))
	want := readExpected(t, dir)
	subfolder := filepath.Join(dir, "continuous", want.Cluster+"-1")
	if check(dir, subfolder, "--before", fmt.Sprint(want.Mistake.Index)) !=
		check(dir, subfolder, "--before", want.Mistake.Time) {
		t.Error("two exports of one moment differ")
	}
}
