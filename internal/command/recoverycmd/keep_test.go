package recoverycmd

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/drystone-store/drystone/internal/node/backup"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func emptyBackup(t *testing.T, cluster string, node uint64) []byte {
	var b bytes.Buffer
	full := backup.Full{Header: backup.Header{Origin: backup.Origin{Cluster: cluster, Node: node}}}
	_, err := full.WriteTo(&b)
	must(t, err)
	return b.Bytes()
}

// wantKept keeps the file at path, and checks its second name, both contents and the new mode.
func wantKept(t *testing.T, f *formerFile, suffix string, content []byte) {
	t.Helper()
	name, err := f.keep()
	if err != nil || name != f.path+suffix {
		t.Fatalf("kept as %q, want the suffix %s: %v", name, suffix, err)
	}
	for _, path := range []string{name, f.path} {
		if got, err := os.ReadFile(path); !bytes.Equal(got, content) {
			t.Errorf("%s has other content: %v", path, err)
		}
	}
	if info, err := os.Lstat(name); err != nil || info.Mode() != 0o600 {
		t.Errorf("%s is not a regular file with mode 0600: %v", name, err)
	}
}

func TestKeepDependsOnTheContent(t *testing.T) {
	other := emptyBackup(t, "0a", 1)
	for name, test := range map[string]struct {
		content []byte
		suffix  string // "" if the file is not kept
	}{
		"empty":           {nil, ""},
		"text":            {[]byte("this is not a backup at all"), ""},
		"export":          {[]byte(`{"format":"drystone export"}`), ""},
		"same cluster":    {emptyBackup(t, "0b", 1), ""},
		"other cluster":   {other, ".0a"},
		"damaged header":  {other[:40], ".unknown"},
		"path in a field": {emptyBackup(t, "/../x", 1), ".unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "file")
			must(t, os.WriteFile(path, test.content, 0o600))
			if f := findFormerFile(path, "0b"); (f == nil) != (test.suffix == "") {
				t.Errorf("the file to keep is %+v", f)
			} else if f != nil {
				wantKept(t, f, test.suffix, test.content)
			}
		})
	}
}

func TestKeepOverwritesNothing(t *testing.T) {
	for _, mode := range []fs.FileMode{0o600, 0o644} { // a link, and a copy
		path := filepath.Join(t.TempDir(), "file")
		first, second := emptyBackup(t, "0a", 1), emptyBackup(t, "0a", 2)
		must(t, os.WriteFile(path+".0a", first, 0o600))
		must(t, os.Symlink(path, path+".0a.2"))
		must(t, os.WriteFile(path, second, mode))
		must(t, os.Chmod(path, mode))
		for range 2 { // the second run finds the file of the first
			wantKept(t, findFormerFile(path, "0b"), ".0a.3", second)
		}
		if err := copyToNewFile(path, path+".0a"); !errors.Is(err, fs.ErrExist) {
			t.Errorf("a copy to a name that is taken returns %v", err)
		}
		if got, err := os.ReadFile(path + ".0a"); !bytes.Equal(got, first) {
			t.Errorf("the earlier file has changed: %v", err)
		}
	}
}

func TestKeepUnreadableFile(t *testing.T) {
	path, content := filepath.Join(t.TempDir(), "file"), emptyBackup(t, "0a", 1)
	must(t, os.WriteFile(path, content, 0))
	suffix := ".unknown"
	if _, err := os.ReadFile(path); err == nil { // root reads any file
		suffix = ".0a"
	}
	wantKept(t, findFormerFile(path, "0b"), suffix, content)
}
