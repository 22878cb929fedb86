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
		dir := dirWith(t, files)
		if err := checkDir("--dir", dir); (err == nil) != (want == "") ||
			err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", files, err, want)
		}
	}
	if err := checkDir("--dir", filepath.Join(t.TempDir(), "none")); err != nil {
		t.Error(err)
	}
}

// A program may keep its own files in Options.Dir, but not beside the data of a node.
func TestCheckDirOfOptions(t *testing.T) {
	const segment = "wal-0000000000000001-0123456789abcdef"
	for files, isRefused := range map[string]bool{
		"app.pid": false, "app.pid LOCK identity.tmp": false, "keys/identity": false,
		"app.pid snap-1": true, "app.pid damaged/" + segment: true,
		"data/identity": true, "var/raft/" + segment: true,
	} {
		dir := dirWith(t, files)
		p, err := Resolve(options(t, Input{Dir: dir}))
		if (err != nil) != isRefused || err == nil && !strings.Contains(p.Warnings[0], dir) {
			t.Errorf("%s: %s", files, describe(p, err))
		}
	}
}

// dirWith returns a directory with empty files.
func dirWith(t *testing.T, files string) string {
	dir := t.TempDir()
	for _, name := range strings.Fields(files) {
		if err := os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
