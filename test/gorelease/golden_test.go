// Package gorelease pins the bytes that reach the log, a reply or a hash, and that come from the
// standard library. Nodes of one cluster may be built with different releases of Go, so each
// release must match the same golden files. The nightly part "newest-go" runs the newest.
//
// The files hold what release 0.14 gives with Go 1.26, and for the dialect stablejson.Current what
// Go 1.27 gives. If a later Go differs, fix the product, and use -update only to add cases. Only
// the wording of the errors in inputs.golden may change, because a refused input never reaches the
// log.
package gorelease

import (
	"flag"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// compare fails the test unless its golden file has these lines.
func compare(t *testing.T, lines []string) {
	t.Helper()
	path := filepath.Join("testdata", strings.ToLower(strings.TrimPrefix(t.Name(), "Test"))+".golden")
	got := strings.Join(lines, "\n") + "\n"
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s differs from %s (-want +got):\n%s", runtime.Version(), path, diff)
	}
}
