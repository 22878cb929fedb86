//go:build linux

package outbox

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// A test of release 0.11 on package outbox passes with this tree. It moves the rows that 0.10 and
// 0.11 have stored, and pins the columns and the name of a row's job: relays of two releases share
// a table during a deploy.
func TestReleasedOutbox11(t *testing.T) { runReleasedTest(t, proc.Release11) }

// The test of release 0.12 moves the rows of a table with another name.
func TestReleasedOutbox12(t *testing.T) { runReleasedTest(t, proc.Release12) }

func runReleasedTest(t *testing.T, release string) {
	t.Parallel()
	db := startPostgres(t)
	tree, err := os.Getwd() // TestMain has changed to the root of the repository
	must(t, err)
	source := t.TempDir()
	released := filepath.Join("test/framework/testdata", release, "outbox")
	must(t, os.CopyFS(source, os.DirFS(released)))
	const module = "github.com/drystone-store/drystone"
	for _, args := range [][]string{
		{"mod", "edit", "-require", module + "@v0.0.0", "-replace", module + "=" + tree},
		{"test", "-mod=mod", "-vet=off", "-count=1", "."},
	} {
		command := exec.CommandContext(t.Context(), "go", args...)
		command.Dir = source
		command.Env = append(os.Environ(), "DATABASE_URL="+db.url)
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("go %v: %v\n%s", args, err, out)
		}
	}
}
