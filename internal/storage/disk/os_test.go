package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestOS(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a", "b")
	d, err := OS(path)
	check(t, err)
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o700 {
		t.Fatal(info, err)
	}
	f := create(t, d, "file")
	if _, err := d.Create("file"); !errors.Is(err, fs.ErrExist) {
		t.Error(err)
	}
	write(t, f, 3, "abc")
	check(t, f.Refresh())
	check(t, d.Rename("file", "other"))
	check(t, d.Sync())
	check(t, f.Truncate(5))
	check(t, f.Close())
	check(t, os.Mkdir(filepath.Join(path, "sub"), 0o700))
	if names, err := d.List(); err != nil || !slices.Equal(names, []string{"other"}) {
		t.Error(names, err)
	}
	if got := string(read(t, d, "other")); got != "\x00\x00\x00ab" {
		t.Errorf("%q", got)
	}
	if info, err := os.Stat(filepath.Join(path, "other")); err != nil || info.Mode().Perm() != 0o600 {
		t.Error(info, err)
	}
	r, err := d.OpenRead("other")
	check(t, err)
	defer r.Close()
	if err := r.Datasync(); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("datasync of a file open for reading: %v", err)
	}
	if _, err := r.WriteAt([]byte("x"), 0); err == nil {
		t.Error("wrote to a file open for reading")
	}
	check(t, d.Remove("other"))
	if _, err := d.Open("other"); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
}

// TestLock starts this test binary again, to hold the lock of a directory.
func TestLock(t *testing.T) {
	if path := os.Getenv("DRYSTONE_TEST_LOCK"); path != "" {
		_, err := Lock(path)
		fmt.Println(err)
		os.Exit(0)
	}
	path := t.TempDir()
	unlock, err := Lock(path)
	check(t, err)
	before, err := os.ReadFile(filepath.Join(path, LockName))
	check(t, err)
	if said := lockElsewhere(t, path); !strings.Contains(said, "process "+strconv.Itoa(os.Getpid())) {
		t.Errorf("the second process says: %s", said)
	}
	after, err := os.ReadFile(filepath.Join(path, LockName))
	if err != nil || string(after) != string(before) {
		t.Errorf("%q became %q, %v", before, after, err)
	}
	unlock()
	if said := lockElsewhere(t, path); said != "<nil>" {
		t.Errorf("after unlock: %s", said)
	}
	if _, err := Lock(filepath.Join(path, "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
}

func lockElsewhere(t *testing.T, path string) string {
	t.Helper()
	self, err := os.Executable()
	check(t, err)
	cmd := exec.Command(self, "-test.run=^TestLock$")
	cmd.Env = append(os.Environ(), "DRYSTONE_TEST_LOCK="+path)
	out, err := cmd.Output()
	check(t, err)
	return strings.TrimSpace(string(out))
}

// Direct writes of any size, and the buffered ones that follow an unaligned write, all arrive.
func TestWriteDirectly(t *testing.T) {
	d, err := OS(t.TempDir())
	check(t, err)
	f := create(t, d, "file")
	defer f.Close()
	f.WriteDirectly()
	want := ""
	sizes := []int{DirectUnit, 3 * DirectUnit, 2*maxDirectBytes + DirectUnit, 7, DirectUnit}
	for i, size := range sizes {
		part := strings.Repeat(strconv.Itoa(i), size)
		write(t, f, int64(len(want)), part)
		check(t, f.Datasync())
		if want += part; string(read(t, d, "file")) != want {
			t.Fatalf("the file differs after write %d, of %d bytes", i, size)
		}
	}
}

func write(t *testing.T, f File, off int64, data string) {
	t.Helper()
	if n, err := f.WriteAt([]byte(data), off); err != nil || n != len(data) {
		t.Fatalf("write: %d, %v", n, err)
	}
}

func read(t *testing.T, d Dir, name string) []byte {
	t.Helper()
	f, err := d.OpenRead(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		t.Fatal(err)
	}
	b := make([]byte, size)
	if _, err := f.ReadAt(b, 0); err != nil {
		t.Fatal(err)
	}
	return b
}

func create(t *testing.T, d Dir, name string) File {
	t.Helper()
	f, err := d.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
