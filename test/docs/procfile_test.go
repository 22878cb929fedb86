package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// fakeGo builds a program that prints its own path, and whether it has inherited the lock.
const fakeGo = `printf '#!/bin/sh\necho "runs $0"\n[ ! -e /dev/fd/9 ] || echo locked\n' >"$3"
chmod +x "$3"`

func TestProcfileStartsANodeOnAnyFileSystem(t *testing.T) {
	slow.Needs(t, "sh")
	script, err := os.ReadFile("../../procfile.sh")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, flock, binary string }{
		{"NFS, which locks only a writable file", "printf x >&9", "./drystone"},
		{"another node has the lock", `[ "$1" != -n ]`, "./drystone"},
		{"a mount without locks", "exit 71", ".procfile/node4"},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{
			"procfile.sh": string(script), "go": fakeGo, "flock": c.flock,
		} {
			err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+text+"\n"), 0o755)
			if err != nil {
				t.Fatal(err)
			}
		}
		node := exec.Command("sh", filepath.Join(dir, "procfile.sh"), "serve", "--id", "4")
		node.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
		output, err := node.CombinedOutput()
		if err != nil || !strings.HasSuffix(string(output), "runs "+c.binary+"\n") {
			t.Errorf("%s: %v, with the output %q", c.name, err, output)
		}
	}
}
