package recorder

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
)

// TestRecorderSortsThePast: the past of one node, which spans seconds, arrives before the next's.
func TestRecorderSortsThePast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "run.jsonl")
		r, err := Start(path, "live", []uint64{1, 2}, nil)
		if err != nil {
			t.Fatal(err)
		}
		lines := []string{`{"at":1000,"node":2}`, `{"at":2000,"node":1}`, `{"at":9000,"node":1}`}
		r.insert([][]byte{[]byte(lines[1]), []byte(lines[2])})
		r.insert([][]byte{[]byte(lines[0])})
		if err := r.End(); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(path)
		if err != nil || !strings.HasSuffix(string(got), strings.Join(lines, "\n")+"\n") {
			t.Errorf("the recording is %s (error: %v)", got, err)
		}
	})
}
