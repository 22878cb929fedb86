package main

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestRecordingsAreCurrent records again, which checks that each broken rule loses a value, and
// compares the result with the files that the page embeds.
func TestRecordingsAreCurrent(t *testing.T) {
	root, all := loadAll(t)
	code, err := readTree(root)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := record(code, all, t.TempDir(), dir); err != nil {
		t.Fatal(err)
	}
	embedded := readRecordings(t, filepath.Join(root, "internal/protocol/web/page/files"))
	if diff := cmp.Diff(embedded, readRecordings(t, dir)); diff != "" {
		t.Errorf("the recordings are stale; run make recordings:\n%.2000s", diff)
	}
}

// readRecordings decompresses the files, since releases of Go may compress differently.
func readRecordings(t *testing.T, dir string) map[string]string {
	t.Helper()
	names, err := fs.Glob(os.DirFS(dir), "recordings/*")
	if err != nil || len(names) == 0 {
		t.Fatalf("no recordings in %s: %v", dir, err)
	}
	files := map[string]string{}
	for _, name := range append(names, "rulelist.js") {
		body, err := os.ReadFile(filepath.Join(dir, name))
		if z, notGzip := gzip.NewReader(bytes.NewReader(body)); notGzip == nil {
			body, err = io.ReadAll(z)
		}
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(body)
	}
	return files
}
