package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A shell that has entered a symbolic link has the link in $PWD, but ".." is the target's parent.
func TestOwnedRelativePathBehindALink(t *testing.T) {
	root := t.TempDir()
	t.Chdir(root)
	err := errors.Join(os.MkdirAll("releases/1", 0o700), os.Mkdir("releases/data", 0o700),
		os.Mkdir("data", 0o700), os.Symlink("releases/1", "current"))
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(filepath.Join(root, "current"))
	d, err := Own("../data")
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if _, err := os.Stat("../data/" + LockName); err != nil {
		t.Errorf("another directory is locked: %v", err)
	}
	t.Chdir(root)
	if d.IsDisplaced() {
		t.Error("the directory is lost after a change of the working directory")
	}
}

// Root ignores the mode, so only other users can see this test fail.
func TestOwnedRelativePathBelowAClosedDirectory(t *testing.T) {
	closed := t.TempDir()
	if err := os.MkdirAll(filepath.Join(closed, "work", "data"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Chdir(filepath.Join(closed, "work"))
	if err := os.Chmod(closed, 0); err != nil {
		t.Fatal(err)
	}
	defer os.Chmod(closed, 0o700)
	d, err := Own("data")
	if err != nil {
		t.Fatal(err)
	}
	d.Close()
}
