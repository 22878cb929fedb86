// Package proc runs real drystone processes for tests, on free loopback ports. Tests can kill,
// pause and restart them. Every process ends with the test that started it, even if the test binary
// is killed.
package proc

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var build struct {
	once   sync.Once
	dir    string
	binary string
	err    error
}

// Main is for a TestMain: it runs the tests, then removes the binary that Binary built, and
// returns the exit status.
func Main(m interface{ Run() int }) int {
	defer func() {
		if build.dir != "" {
			os.RemoveAll(build.dir)
		}
	}()
	return m.Run()
}

// noteSources looks at all sources of the binary. The go tool notes which files a test looks at,
// and runs the test again when one has changed. Without this it would answer from its cache of
// results, since the test does not import what it tests.
func noteSources() error {
	out, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return err
	}
	root := filepath.Dir(strings.TrimSpace(string(out)))
	return filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && path != root && strings.HasPrefix(d.Name(), ".") {
			return fs.SkipDir
		}
		if filepath.Ext(path) == ".go" && !strings.HasSuffix(path, "_test.go") {
			_, err = os.Stat(path)
		}
		return err
	})
}

// Binary returns the path of a drystone that is built from this module, once for each test binary.
// Main removes its directory. `make test-slow` builds one for all packages, and sets TEST_BINARY to it.
func Binary(tb testing.TB) string {
	tb.Helper()
	slow.Long(tb)
	if binary := os.Getenv("TEST_BINARY"); binary != "" {
		return binary
	}
	build.once.Do(func() {
		if build.err = noteSources(); build.err != nil {
			return
		}
		if build.dir, build.err = os.MkdirTemp("", "drystone-test-"); build.err != nil {
			return
		}
		build.binary = filepath.Join(build.dir, "drystone")
		const program = "github.com/drystone-store/drystone/cmd/drystone"
		// The linker is faster without tables for debuggers, and with less garbage collection.
		c := exec.Command("go", "build", "-ldflags=-w", "-o", build.binary, program)
		c.Env = append(os.Environ(), "GOGC=400")
		if out, err := c.CombinedOutput(); err != nil {
			build.err = fmt.Errorf("%v: %s", err, out)
		}
	})
	if build.err != nil {
		tb.Fatalf("build drystone: %v", build.err)
	}
	return build.binary
}
