package nodeconfig

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A node never creates its files in a directory that belongs to something else.
func TestCheckDirForeignFiles(t *testing.T) {
	const segment = "wal-0000000000000001-0123456789abcdef"
	for files, want := range map[string]string{
		"": "", "lost+found .DS_Store": "", "LOCK": "", "spare identity.tmp": "",
		"identity notes.txt": "", segment + " notes.txt": "",
		"repair service notes.txt": "", "service damaged/mark before-recovery/mark": "",
		"service/main.go": "it contains service", "repair/manual.txt x": "it contains x",
		"notes.txt": "it contains notes.txt", "LOCK c b a e d": "it contains a, b, c and 2 more",
		"wal-paper.jpg x": "it contains x", "data/identity log": "is not a node's data directory",
	} {
		dir := t.TempDir()
		for _, name := range strings.Fields(files) {
			if err := os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := checkDir("--dir", dir); (err == nil) != (want == "") ||
			err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", files, err, want)
		}
	}
	if err := checkDir("--dir", filepath.Join(t.TempDir(), "none")); err != nil {
		t.Error(err)
	}
}
