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

func backupAt(t *testing.T, cluster string, index uint64) []byte {
	var b bytes.Buffer
	full := backup.Full{State: bytes.NewReader(make([]byte, 1<<10))}
	full.Cluster = cluster
	full.Position = backup.Position{Index: index, Term: 1}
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
		first, second := backupAt(t, "0a", 2), backupAt(t, "0a", 1) // the kept backup is newer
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

func TestKeepOnlyTheNewestOfEachCluster(t *testing.T) {
	for _, mode := range []fs.FileMode{0o600, 0o644} { // a link, and a copy
		path := filepath.Join(t.TempDir(), "file")
		stage := func(content []byte) *formerFile {
			os.Remove(path)
			must(t, os.WriteFile(path, content, mode))
			must(t, os.Chmod(path, mode))
			return findFormerFile(path, "0c")
		}
		for index := range uint64(3) {
			for _, cluster := range []string{"0a", "0b"} {
				content := backupAt(t, cluster, index+1)
				wantKept(t, stage(content), "."+cluster, content)
			}
		}
		if files, err := os.ReadDir(filepath.Dir(path)); len(files) != 3 {
			t.Errorf("the folder has %v: %v", files, err)
		}

		truncated := backupAt(t, "0a", 4)
		truncated = truncated[:len(truncated)-100]
		wantKept(t, stage(truncated), ".0a.2", truncated)
		if got, err := os.ReadFile(path + ".0a"); !bytes.Equal(got, backupAt(t, "0a", 3)) {
			t.Errorf("a truncated backup has replaced an intact one: %v", err)
		}
	}
}

// A directory stands in for another user's file, because not even root can link or copy it.
func TestKeepRenamesWhatItCannotLinkOrRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.Mkdir(path, 0o700))
	must(t, os.WriteFile(path+".unknown", []byte("an earlier file"), 0o600))
	f := &formerFile{path: path, readErr: fs.ErrPermission}
	keep := func() {
		t.Helper()
		if name, err := f.keep(); err != nil || name != path+".unknown.2" {
			t.Fatalf("kept as %q: %v", name, err)
		}
	}
	keep()
	if !f.putBack() {
		t.Fatal("after a failed backup, the file was not put back")
	}
	keep()
	must(t, os.WriteFile(path, []byte("the new backup"), 0o600))
	if f.putBack() {
		t.Error("the file has replaced the new backup")
	}
}
