package recovery

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/raft"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// survivor returns the directory of a node of release 0.2.
func survivor(t *testing.T) string {
	home := t.TempDir()
	proc.ReleasedData(t, proc.Release02, "native", home)
	return filepath.Join(home, "node-1")
}

// files returns the content of all files below a directory, by their relative paths.
func files(t *testing.T, dir string) map[string]string {
	all := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			content, _ := os.ReadFile(filepath.Join(dir, path))
			all[path] = string(content)
		}
		return err
	}))
	return all
}

// TestRecover: only the right cluster ID changes the directory, and all old files are kept, also
// those of an earlier recovery.
func TestRecover(t *testing.T) {
	dir := survivor(t)
	old := files(t, dir)
	s, err := Examine(dir)
	must(t, err)
	var other *ClusterError
	if _, err := Recover(dir, "1234"); !errors.As(err, &other) || !maps.Equal(files(t, dir), old) {
		t.Fatalf("with another ID: %v, or a file has changed", err)
	}
	must(t, os.CopyFS(filepath.Join(dir, ArchiveName), os.DirFS(survivor(t))))
	for range 2 {
		_, err = Recover(dir, s.Origin.Cluster)
		must(t, err)
	}
	for _, archive := range []string{ArchiveName, ArchiveName + ".1"} {
		if !maps.Equal(files(t, filepath.Join(dir, archive)), old) {
			t.Errorf("%s does not have the old files", archive)
		}
	}
	if now, err := Examine(dir); now.Origin != s.Origin || !now.Restored {
		t.Errorf("%+v has become %+v, %v", s, now, err)
	}
}

// TestRestore: a source that fails leaves no directory, and a mount point can be restored into.
func TestRestore(t *testing.T) {
	s, release, err := Open(survivor(t))
	must(t, err)
	defer release()
	home, broken := t.TempDir(), s.Source
	broken.Entries = func(yield func(raft.Entry, error) bool) { yield(raft.Entry{}, io.ErrNoProgress) }
	_, err = Restore(filepath.Join(home, "a", "b"), broken)
	if left, _ := os.ReadDir(home); !errors.Is(err, io.ErrNoProgress) || len(left) > 0 {
		t.Errorf("a source that fails: %v, and leaves %v", err, left)
	}
	must(t, os.Mkdir(filepath.Join(home, "lost+found"), 0o700))
	if origin, err := Restore(home, s.Source); origin.Position() != s.Last {
		t.Errorf("restored %v of %v: %v", origin, s.Last, err)
	}
	var occupied *storage.NotEmptyError
	if _, err := Restore(home, s.Source); !errors.As(err, &occupied) {
		t.Errorf("a second restore: %v", err)
	}
}

func TestRecoverAsRoot(t *testing.T) {
	dir := survivor(t)
	if os.Geteuid() != 0 || os.Chown(dir, 4711, 4711) != nil {
		slow.Lacks(t, "root")
	}
	s, err := Examine(dir)
	must(t, err)
	_, err = Recover(dir, s.Origin.Cluster)
	must(t, err)
	entries, err := os.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		if info, _ := e.Info(); info.Sys().(*syscall.Stat_t).Uid != 4711 {
			t.Errorf("%s does not belong to the directory's owner", e.Name())
		}
	}
}
