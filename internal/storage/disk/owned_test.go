package disk

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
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

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func own(t *testing.T, path string) *Owned {
	d, err := Own(path)
	succeed(t, err)
	t.Cleanup(d.Close)
	return d
}

func TestOwnedRelativePathInARenamedFolder(t *testing.T) {
	root := t.TempDir()
	shop := filepath.Join(root, "shop")
	succeed(t, os.MkdirAll(filepath.Join(shop, "data"), 0o700))
	t.Chdir(shop)
	d := own(t, "data")
	succeed(t, os.Rename(shop, filepath.Join(root, "store")))
	if names, err := d.List(); d.IsDisplaced() || len(names) != 1 {
		t.Errorf("the directory is lost, and has %v: %v", names, err)
	}
	t.Chdir(root)
	if path := d.Path(); !filepath.IsAbs(path) {
		t.Errorf("%q is sought in another working directory", path)
	}
	t.Chdir("store")
	succeed(t, os.CopyFS(shop, os.DirFS(".")))
	if !d.IsDisplaced() {
		t.Error("a restart in the former working directory would find a copy, and nothing notices")
	}
}

func TestOwnedRefusesAnotherFileSystem(t *testing.T) {
	path, volume := filepath.Join(t.TempDir(), "data"), t.TempDir()
	succeed(t, os.Symlink(volume, path))
	d := own(t, path)
	succeed(t, os.Remove(path), os.Symlink("/dev", path))
	offered := errors.New("the directory was offered")
	decline := func(Dir) error { return offered }
	if err := d.Reclaim(decline); err == nil || err == offered {
		t.Errorf("while the original exists: %v", err)
	}
	succeed(t, os.RemoveAll(volume))
	if err := d.Reclaim(decline); err != offered {
		t.Errorf("after the original is deleted: %v", err)
	}
}

// A copy with the same time looks like a file that a shared folder has renumbered.
func TestOwnedFileWithANewInode(t *testing.T) {
	for _, c := range []struct {
		steps     []string
		isMissing bool
	}{
		{[]string{"close", "copy"}, false},
		{[]string{"close", "copy", "open"}, false},
		{[]string{"close", "older copy"}, true},
		{[]string{"close", "older copy", "open"}, true},
		{[]string{"close", "cut copy"}, true},
		{[]string{"copy"}, true},
		{[]string{"copy", "close"}, true},
		{[]string{"close", "open", "copy"}, true},
	} {
		d := own(t, t.TempDir())
		file, err := d.Create("log")
		succeed(t, err)
		succeed(t, file.Truncate(1))
		for _, step := range c.steps {
			switch step {
			case "close":
				err = file.Close()
			case "open":
				file, err = d.Open("log")
			case "copy":
				replaceByCopy(t, d.path("log"), 1, 0)
			case "cut copy":
				replaceByCopy(t, d.path("log"), 0, 0)
			case "older copy":
				replaceByCopy(t, d.path("log"), 1, time.Minute)
			}
			succeed(t, err)
		}
		missing := d.Missing(func(string) bool { return true })
		if slices.Contains(missing, "log") != c.isMissing {
			t.Errorf("after %q, %v are missing", c.steps, missing)
		}
		file.Close()
	}
}

func replaceByCopy(t *testing.T, path string, size int, age time.Duration) {
	info, err := os.Stat(path)
	succeed(t, err)
	succeed(t, os.WriteFile(path+".copy", make([]byte, size), 0o600))
	succeed(t, os.Chtimes(path+".copy", time.Time{}, info.ModTime().Add(-age)))
	succeed(t, os.Rename(path+".copy", path))
}

func TestOwnedChangesNoOtherData(t *testing.T) {
	d := own(t, t.TempDir())
	for _, name := range []string{"segment", "spare"} {
		file, err := d.Create(name)
		succeed(t, err)
		succeed(t, file.Close())
	}
	succeed(t, os.Remove(d.path("spare")), os.WriteFile(d.path("spare"), []byte("other"), 0o600))
	d.SetHasOtherData(true)
	_, opened := d.Open("spare")
	_, created := d.Create("new")
	changes := []error{
		opened, created, d.Rename("spare", "new"), d.Remove("spare"), d.SetAside("spare"),
	}
	if slices.Contains(changes, nil) {
		t.Errorf("a change has succeeded: %v", changes)
	}
	succeed(t, d.Remove("segment"))
	if names, _ := d.List(); !slices.Equal(names, []string{LockName, "spare"}) {
		t.Errorf("the directory has %v", names)
	}
}
